package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	valueBytes = 512
	// The workers share at most this many connections, as in `muniment bench`.
	connectionsMax = 8
	// Values are cut from random bytes of this length, so that making them costs the driver nothing.
	poolBytes = 1 << 20
)

// load is a closed loop. A call counts if it returns within the window.
type load struct {
	workers, batch int
	warmUp, window time.Duration
}

type result struct {
	RecordsPerSecond float64 `json:"records_per_s"`
	MedianMs         float64 `json:"p50_ms"`
}

func (l load) run(ctx context.Context, etcd *cluster) (result, error) {
	clients := make([]*clientv3.Client, min(l.workers, connectionsMax))
	for i := range clients {
		client, err := etcd.connect(etcd.leader)
		if err != nil {
			return result{}, err
		}
		defer client.Close()
		clients[i] = client
	}
	pool := make([]byte, poolBytes+valueBytes)
	rand.Read(pool)
	values, from := string(pool), time.Now().Add(l.warmUp)
	times, failures := make([][]time.Duration, l.workers), make([]error, l.workers)
	var workers sync.WaitGroup
	for i := range l.workers {
		workers.Go(func() { times[i], failures[i] = l.work(ctx, clients[i%len(clients)], i, values, from) })
	}
	workers.Wait()
	if err := errors.Join(failures...); err != nil {
		return result{}, err
	}
	all := slices.Concat(times...)
	if len(all) == 0 {
		return result{}, errors.New("no call returned within the window")
	}
	slices.Sort(all)
	return result{float64(len(all)*l.batch) / l.window.Seconds(), all[len(all)/2].Seconds() * 1000}, nil
}

// work puts values under new keys of 20 bytes, and returns the times of its calls in the window.
func (l load) work(
	ctx context.Context, client *clientv3.Client, worker int, values string, from time.Time,
) ([]time.Duration, error) {
	var times []time.Duration
	serial, until := worker<<40, from.Add(l.window)
	puts := make([]clientv3.Op, l.batch)
	for time.Now().Before(until) {
		for i := range puts {
			serial++
			at := serial * 521 % poolBytes
			puts[i] = clientv3.OpPut(fmt.Sprintf("rec/%016x", serial), values[at:at+valueBytes])
		}
		call := puts[0]
		if l.batch > 1 {
			call = clientv3.OpTxn(nil, puts, nil)
		}
		began := time.Now()
		if _, err := client.Do(ctx, call); err != nil {
			return nil, err
		}
		if ended := time.Now(); ended.After(from) && ended.Before(until) {
			times = append(times, ended.Sub(began))
		}
	}
	return times, nil
}
