package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"muniment.example/muniment"
)

const (
	workers     = 8
	batchSize   = 256
	recordBytes = 512
	itemBytes   = 48
)

// throughput prints the rate of committed records, and the memory in use before, amid and after them.
func throughput(contextsFile, count string) error {
	total, err := strconv.Atoi(count)
	if err != nil || total < 2 {
		return fmt.Errorf("RECORDS is %q, but must be a number of at least 2", count)
	}
	client, err := muniment.Open(contextsFile, "")
	if err != nil {
		return err
	}
	defer client.Close()
	l := &load{client: client, run: rand.Uint64()}
	if err := l.calibrate(); err != nil {
		return err
	}
	var elapsed time.Duration
	var heap, resident [3]uint64
	for phase, records := range []int{total / 10, total / 2, total - total/2} {
		start := time.Now()
		if err := l.write(records); err != nil {
			return err
		}
		if phase > 0 {
			elapsed += time.Since(start)
		}
		if heap[phase], resident[phase], err = memoryKiB(); err != nil {
			return err
		}
	}
	fmt.Printf("records_per_second %.0f\n", float64(total)/elapsed.Seconds())
	fmt.Println("heap_kib", heap[0], heap[1], heap[2])
	fmt.Println("resident_kib", resident[0], resident[1], resident[2])
	return nil
}

// A load writes distinct access records of recordBytes canonical bytes.
type load struct {
	client *muniment.Client
	run    uint64
	serial atomic.Uint64
	// items pads a record to its size.
	items []string
}

var requestDigest, responseDigest = bytes.Repeat([]byte{0x51}, 32), bytes.Repeat([]byte{0x52}, 32)

func (l *load) record() muniment.Record {
	return muniment.Record{
		Region: "gbt2260:340100",
		Actor:  muniment.Actor{System: "system:muniment-bench"},
		Body: muniment.AccessExecuted{
			Side:           muniment.SideProvider,
			Exchange:       fmt.Sprintf("bench-%016x-%016x", l.run, l.serial.Add(1)),
			Provider:       "uscc:91350100M000100Y43",
			Consumer:       "uscc:91350100M000100Y43",
			DataSet:        "catalogue:307009001/15",
			Outcome:        muniment.OutcomeSucceeded,
			Rows:           1,
			Items:          l.items,
			RequestDigest:  requestDigest,
			ResponseDigest: responseDigest,
		},
	}
}

// calibrate finds the padding from the size of records in their receipts.
func (l *load) calibrate() error {
	padding := 0
	for range 8 {
		result, err := l.client.Submit(context.Background(), l.record())
		if err != nil {
			return err
		}
		size := proto.Size(result.Receipt.Record)
		if size == recordBytes {
			return nil
		}
		padding, l.items = padding+recordBytes-size, nil
		for left := padding; left > 0; {
			length := itemBytes
			if left < itemBytes+8 {
				length = max(left, 3)
			}
			l.items = append(l.items, fmt.Sprintf("%03d%s", len(l.items), strings.Repeat("i", length-3)))
			left -= length
		}
	}
	return fmt.Errorf("cannot pad a record to %d bytes", recordBytes)
}

func (l *load) write(records int) error {
	var taken atomic.Int64
	var group sync.WaitGroup
	errs := make([]error, workers)
	for worker := range workers {
		group.Go(func() {
			batch := make([]muniment.Record, batchSize)
			for errs[worker] == nil {
				left := records - int(taken.Add(batchSize)-batchSize)
				if left <= 0 {
					return
				}
				batch = batch[:min(left, batchSize)]
				for i := range batch {
					batch[i] = l.record()
				}
				_, errs[worker] = l.client.SubmitBatch(context.Background(), batch, muniment.CommitOnly())
			}
		})
	}
	group.Wait()
	return errors.Join(errs...)
}

// memoryKiB returns the live heap after a collection, and the resident set.
func memoryKiB() (heap, resident uint64, err error) {
	runtime.GC()
	runtime.GC() // A sync.Pool keeps its content for one more collection.
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	status, err := os.ReadFile("/proc/self/status")
	if err == nil {
		_, value, _ := strings.Cut(string(status), "VmRSS:")
		_, err = fmt.Sscan(value, &resident)
	}
	return stats.HeapAlloc >> 10, resident, err
}
