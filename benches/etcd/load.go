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
	values, from := string(pool), time.Now().Add(l.warmUp)
	times, failures := make([][]time.Duration, count), make([]error, count)
	var workers sync.WaitGroup
	for i := range count {
		workers.Go(func() { times[i], failures[i] = l.work(ctx, clients[i%len(clients)], i, values, from) })
	}
	workers.Wait()
	if err := errors.Join(failures...); err != nil {
		return result{}, err
	}
	var leader, followers []time.Duration
	for i := range count {
		if urls[i%len(urls)] == etcd.leader {
			leader = append(leader, times[i]...)
		} else {
			followers = append(followers, times[i]...)
		}
	}
	all := slices.Concat(leader, followers)
	if len(all) == 0 {
		return result{}, errors.New("no call returned within the window")
	}
	rate := float64(len(all)*l.batch) / l.window.Seconds()
	return result{rate, latencyOf(all), latencyOf(leader), latencyOf(followers)}, nil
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
