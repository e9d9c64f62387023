// Command bench measures the client through its public API. xtask/src/bench/README.md has the method.
//
//	bench throughput CONTEXTS_FILE RECORDS
//	bench verify TRUST_FILE RECEIPT_FILE
//	bench callers CONTEXTS_FILE commit|receipt|permit CONTEXT=WORKERS...
package main

import (
	"fmt"
	"log"
	"os"
	"slices"
	"time"

	"muniment.example/muniment/verify"
)

const usage = "usage: bench throughput CONTEXTS_FILE RECORDS | bench verify TRUST_FILE RECEIPT_FILE | " +
	"bench callers CONTEXTS_FILE commit|receipt|permit CONTEXT=WORKERS..."

func main() {
	log.SetFlags(0)
	if len(os.Args) > 4 && os.Args[1] == "callers" {
		if err := callers(os.Args[2], os.Args[3], os.Args[4:]); err != nil {
			log.Fatal(err)
		}
		return
	}
	commands := map[string]func(string, string) error{"throughput": throughput, "verify": verifyTime}
	if len(os.Args) != 4 || commands[os.Args[1]] == nil {
		log.Fatal(usage)
	}
	if err := commands[os.Args[1]](os.Args[2], os.Args[3]); err != nil {
		log.Fatal(err)
	}
}

// verifyTime prints the median time of a full verification.
func verifyTime(trustFile, receiptFile string) error {
	const warmUp, runs = 200, 2000
	trust, err := verify.LoadTrust(trustFile)
	if err != nil {
		return err
	}
	text, err := os.ReadFile(receiptFile)
	if err != nil {
		return err
	}
	times := make([]time.Duration, warmUp+runs)
	for i := range times {
		start := time.Now()
		if _, err := trust.VerifyReceipt(text); err != nil {
			return err
		}
		times[i] = time.Since(start)
	}
	times = times[warmUp:]
	slices.Sort(times)
	fmt.Println("verify_microseconds", times[runs/2].Microseconds())
	return nil
}
