package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"muniment.example/muniment"
	munimentv1 "muniment.example/muniment/gen/muniment/v1"
)

// A service is one context with its client.
type service struct {
	name    string
	client  *muniment.Client
	record  muniment.Record
	options []muniment.SubmitOption
	serial  atomic.Uint64

	asksForPermits bool
}

// callers is the program that crates/dev/demo/src/bench/library.rs describes.
func callers(contextsFile, mode string, contexts []string) error {
	var (
		group      sync.WaitGroup
		isStopping atomic.Bool
		mu         sync.Mutex
		failure    error
	)
	output := bufio.NewWriter(os.Stdout)
	for _, argument := range contexts {
		name, count, _ := strings.Cut(argument, "=")
		workers, err := strconv.Atoi(count)
		if err != nil {
			return err
		}
		s, err := openService(contextsFile, name, mode)
		if err != nil {
			return err
		}
		defer s.client.Close()
		for range workers {
			group.Go(func() {
				lines, err := s.work(&isStopping)
				mu.Lock()
				defer mu.Unlock()
				_, written := output.Write(lines)
				failure = errors.Join(failure, err, written)
			})
		}
	}
	fmt.Println("ready")
	_, err := io.Copy(io.Discard, os.Stdin)
	isStopping.Store(true)
	group.Wait()
	return errors.Join(err, failure, output.Flush())
}

func openService(contextsFile, name, mode string) (*service, error) {
	s := &service{name: name, asksForPermits: mode == "permit"}
	if mode != "receipt" {
		s.options = append(s.options, muniment.CommitOnly())
	}
	var message munimentv1.Record
	encoded, err := os.ReadFile(filepath.Join(filepath.Dir(contextsFile), name+".record"))
	if err := errors.Join(err, proto.Unmarshal(encoded, &message)); err != nil {
		return nil, err
	}
	if s.record, err = muniment.RecordFromMessage(&message); err != nil {
		return nil, err
	}
	s.client, err = muniment.Open(contextsFile, name)
	return s, err
}

func (s *service) write(record muniment.Record) (muniment.Result, error) {
	if !s.asksForPermits {
		return s.client.Submit(context.Background(), record, s.options...)
	}

	permit, err := s.client.Permit(context.Background(), record, s.options...)
	if err != nil {
		return muniment.Result{}, err
	}
	return permit.Result, nil
}

// work returns the lines of its calls.
func (s *service) work(isStopping *atomic.Bool) ([]byte, error) {
	var lines bytes.Buffer
	for !isStopping.Load() {
		record, access := s.record, s.record.Body.(muniment.AccessExecuted)
		access.Exchange += "-" + strconv.FormatUint(s.serial.Add(1), 36)
		record.Body = access
		began := time.Now()
		result, err := s.write(record)
		if err != nil {
			return nil, err
		}
		if result.Flags != 0 {
			return nil, fmt.Errorf("leaf %d is flagged %v", result.Leaf, result.Flags)
		}
		fmt.Fprintln(&lines, s.name, time.Now().UnixMicro(), time.Since(began).Microseconds())
	}
	return lines.Bytes(), nil
}
