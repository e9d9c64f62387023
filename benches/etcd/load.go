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

// The members that a load calls.
const (
	atLeader   = "leader"
	atFollower = "follower"
	// Each member has the load's number of workers, which share one connection.
	atEach = "each"
)

// load is a closed loop. A call counts if it returns within the window.
type load struct {
	at             string
	workers, batch int
	// fill is the number of values that are put before the warm-up.
	fill           int
	warmUp, window time.Duration
}

type result struct {
	RecordsPerSecond float64 `json:"records_per_s"`
	*latency
	AtLeader    *latency `json:"at_leader,omitempty"`
	AtFollowers *latency `json:"at_followers,omitempty"`
}

type latency struct {
	MedianMs float64 `json:"p50_ms"`
	P99Ms    float64 `json:"p99_ms"`
}

// latencyOf sorts and summarises the times. It returns nil if there are none.
func latencyOf(times []time.Duration) *latency {
	if len(times) == 0 {
		return nil
	}
	slices.Sort(times)
	percentile := func(percent int) float64 { return times[(len(times)*percent-1)/100].Seconds() * 1000 }
	return &latency{percentile(50), percentile(99)}
}

// workersAndURLs returns the number of workers, and the member that each of their connections goes to.
func (l load) workersAndURLs(etcd *cluster) (int, []string) {
	url := etcd.leader
	switch l.at {
	case atEach:
		return l.workers * len(etcd.clients), etcd.clients
	case atFollower:
		url = etcd.clients[slices.IndexFunc(etcd.clients, func(url string) bool { return url != etcd.leader })]
	}
	return l.workers, slices.Repeat([]string{url}, min(l.workers, connectionsMax))
}

func (l load) run(ctx context.Context, etcd *cluster) (result, error) {
	count, urls := l.workersAndURLs(etcd)
	clients := make([]*clientv3.Client, len(urls))
	for i, url := range urls {
		client, err := etcd.connect(url)
		if err != nil {
			return result{}, err
		}
		defer client.Close()
		clients[i] = client
	}
	pool := make([]byte, poolBytes+valueBytes)
	rand.Read(pool)
	values := string(pool)
	workers := make([]*worker, count)
	for i := range workers {
		workers[i] = &worker{client: clients[i%len(clients)], values: values, batch: l.batch, serial: i << 40}
	}

	if err := together(workers, func(w *worker) error { return w.fill(ctx, l.fill/count) }); err != nil {
		return result{}, err
	}
	from := time.Now().Add(l.warmUp)
	if err := together(workers, func(w *worker) error { return w.measure(ctx, from, l.window) }); err != nil {
		return result{}, err
	}

	var leader, followers []time.Duration
	for i := range count {
		if urls[i%len(urls)] == etcd.leader {
			leader = append(leader, workers[i].times...)
		} else {
			followers = append(followers, workers[i].times...)
		}
	}
	all := slices.Concat(leader, followers)
	if len(all) == 0 {
		return result{}, errors.New("no call returned within the window")
	}
	rate := float64(len(all)*l.batch) / l.window.Seconds()
	return result{rate, latencyOf(all), latencyOf(leader), latencyOf(followers)}, nil
}

// worker is one caller. It puts values under new keys of 20 bytes.
type worker struct {
	client        *clientv3.Client
	values        string
	batch, serial int
	// times are those of its calls in the window.
	times []time.Duration
}

// together runs a step for all workers at once.
func together(workers []*worker, step func(*worker) error) error {
	failures := make([]error, len(workers))
	var running sync.WaitGroup
	for i, w := range workers {
		running.Go(func() { failures[i] = step(w) })
	}
	running.Wait()
	return errors.Join(failures...)
}

func (w *worker) fill(ctx context.Context, values int) error {
	for put := 0; put < values; put += w.batch {
		if _, err := w.client.Do(ctx, w.nextCall()); err != nil {
			return err
		}
	}
	return nil
}

func (w *worker) measure(ctx context.Context, from time.Time, window time.Duration) error {
	until := from.Add(window)
	for time.Now().Before(until) {
		call := w.nextCall()
		began := time.Now()
		if _, err := w.client.Do(ctx, call); err != nil {
			return err
		}
		if ended := time.Now(); ended.After(from) && ended.Before(until) {
			w.times = append(w.times, ended.Sub(began))
		}
	}
	return nil
}

func (w *worker) nextCall() clientv3.Op {
	puts := make([]clientv3.Op, w.batch)
	for i := range puts {
		w.serial++
		at := w.serial * 521 % poolBytes
		puts[i] = clientv3.OpPut(fmt.Sprintf("rec/%016x", w.serial), w.values[at:at+valueBytes])
	}
	if w.batch == 1 {
		return puts[0]
	}
	return clientv3.OpTxn(nil, puts, nil)
}
