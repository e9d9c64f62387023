// Command etcdload runs one load against a new etcd cluster, for `cargo xtask bench`.
// It prints the figures as JSON, under the names that `muniment bench` uses.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"log"
	"os"
	"slices"
	"strings"
	"time"
)

func main() {
	program := flag.String("etcd", "etcd", "the etcd server")
	dir := flag.String("dir", "", "an empty directory for the members' data")
	keys := flag.String("keys", "", "a bureau's directory, as `munimentd dev --files-only` writes it")
	var peers []peer
	flag.Func("peer", "a member's peer port and the relay before it, as `ADDRESS=ADDRESS`; once for each member",
		func(value string) error {
			listen, relay, found := strings.Cut(value, "=")
			if !found {
				return errors.New("expected two addresses, such as 127.0.0.1:2380=127.0.0.1:12380")
			}
			peers = append(peers, peer{"https://" + listen, "https://" + relay})
			return nil
		})
	var plan load
	flag.StringVar(&plan.at, "at", atLeader, "the member to call: leader, follower, or each with its own workers")
	flag.IntVar(&plan.workers, "workers", 1, "callers, each with one call outstanding")
	flag.IntVar(&plan.batch, "batch", 1, "puts per call; more than one make a transaction")
	flag.IntVar(&plan.fill, "fill", 0, "values that are put before the warm-up")
	flag.DurationVar(&plan.warmUp, "warm-up", 2*time.Second, "time before the measurement")
	flag.DurationVar(&plan.window, "window", 7*time.Second, "time of the measurement")
	flag.Parse()
	isKnown := slices.Contains([]string{atLeader, atFollower, atEach}, plan.at)
	if *dir == "" || *keys == "" || plan.workers < 1 || plan.batch < 1 || !isKnown || len(peers) == 1 {
		flag.Usage()
		os.Exit(2)
	}
	if err := run(*program, *dir, &cluster{keys: *keys, peers: peers}, plan); err != nil {
		log.Fatal(err)
	}
}

func run(program, dir string, etcd *cluster, plan load) error {
	fillTimeout := time.Duration(plan.fill) * time.Millisecond
	ctx, cancel := context.WithTimeout(context.Background(), fillTimeout+plan.warmUp+plan.window+2*time.Minute)
	defer cancel()
	defer etcd.stop()
	if err := etcd.start(ctx, program, dir); err != nil {
		return err
	}
	result, err := plan.run(ctx, etcd)
	if err != nil {
		return err
	}
	leader := etcd.leader
	if err := etcd.findLeader(ctx); err != nil {
		return err
	}
	if etcd.leader != leader {
		return errors.New("etcd's leader changed; the machine is too busy to measure")
	}
	return json.NewEncoder(os.Stdout).Encode(result)
}
