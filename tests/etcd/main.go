// Command etcdload runs one load against a new three-member etcd cluster, for `cargo xtask bench`.
// It prints the figures as JSON, under the names that `muniment bench` uses.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"log"
	"os"
	"time"
)

func main() {
	program := flag.String("etcd", "etcd", "the etcd server")
	dir := flag.String("dir", "", "an empty directory for the members' data")
	keys := flag.String("keys", "", "a bureau's directory, as `munimentd dev --files-only` writes it")
	var plan load
	flag.IntVar(&plan.workers, "workers", 1, "callers, each with one call outstanding")
	flag.IntVar(&plan.batch, "batch", 1, "puts per call; more than one make a transaction")
	flag.DurationVar(&plan.warmUp, "warm-up", 2*time.Second, "time before the measurement")
	flag.DurationVar(&plan.window, "window", 7*time.Second, "time of the measurement")
	flag.Parse()
	if *dir == "" || *keys == "" || plan.workers < 1 || plan.batch < 1 {
		flag.Usage()
		os.Exit(2)
	}
	if err := run(*program, *dir, *keys, plan); err != nil {
		log.Fatal(err)
	}
}

func run(program, dir, keys string, plan load) error {
	ctx, cancel := context.WithTimeout(context.Background(), plan.warmUp+plan.window+2*time.Minute)
	defer cancel()
	etcd := &cluster{keys: keys}
	defer etcd.stop()
	if err := etcd.start(ctx, program, dir); err != nil {
		return err
	}
	result, err := plan.run(ctx, etcd)
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(result)
}
