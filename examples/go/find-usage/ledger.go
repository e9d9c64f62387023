package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

const (
	// searchesMax is the most searches that run at once. Each is a process, so further ones wait.
	searchesMax = 8
	// startTimeout limits the check of muniment at the start.
	startTimeout = time.Minute
	// deadlineSecondsMax is the most that muniment accepts for --deadline.
	deadlineSecondsMax = 86_400

	// muniment reports a refused identifier with this code and prefix. The code alone also stands for a mistake
	// of the bureau, such as unusable keys.
	exitUsage     = 2
	refusalPrefix = "muniment: stdin, line 1:"
)

var (
	errRefused = errors.New("it is damaged, or names several persons: give one code, with the right length and " +
		"check character, and without separators or quotes")
	errOlder = errors.New("its `tag usage` can miss uses: name muniment 0.6.0 or later with -muniment")
)

// A ledger searches for one bureau by running `muniment tag usage`, so that the portal and the
// bureau's staff see the same list.
type ledger struct {
	settings settings
	program  string
	// running has one element for each search in progress.
	running chan struct{}
}

// newLedger finds muniment, and checks that it runs and is recent enough.
func newLedger(ctx context.Context, s settings) (ledger, error) {
	program, err := findProgram(s.muniment)
	if err != nil {
		return ledger{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	l := ledger{settings: s, program: program, running: make(chan struct{}, searchesMax)}
	return l, l.checkVersion(ctx)
}

func findProgram(named string) (string, error) {
	if named != "" {
		program, err := exec.LookPath(named)
		if err != nil {
			return "", fmt.Errorf("-muniment: %w: give the path of the program muniment", err)
		}
		return program, nil
	}
	if program, err := exec.LookPath("muniment"); err == nil {
		return program, nil
	}
	if self, err := os.Executable(); err == nil {
		if program, err := exec.LookPath(filepath.Join(filepath.Dir(self), "muniment")); err == nil {
			return program, nil
		}
	}
	return "", errors.New("muniment is neither on PATH nor beside this program: give its path with -muniment")
}

// checkVersion fails with errOlder for a muniment before 0.6.0.
func (l ledger) checkVersion(ctx context.Context) error {
	output, err := l.run(ctx, "", "--version")
	if err != nil {
		return fmt.Errorf("%s --version: %w", l.program, err)
	}

	var major, minor int
	if _, err := fmt.Sscanf(string(output), "muniment %d.%d", &major, &minor); err != nil {
		return fmt.Errorf("%s --version printed %q: give the path of the program muniment", l.program, output)
	}
	if major == 0 && minor < 6 {
		return fmt.Errorf("%s: %w", l.program, errOlder)
	}
	return nil
}

// usages returns the uses of a person's data, newest first. It fails with errRefused for a bad code.
func (l ledger) usages(ctx context.Context, userCode string, isExact bool) ([]usage, error) {
	select {
	case l.running <- struct{}{}:
		defer func() { <-l.running }()
	case <-ctx.Done():
		return nil, fmt.Errorf("wait for one of %d searches to end: %w", searchesMax, ctx.Err())
	}
	// muniment reads one line. It trims a space, as it would the line end.
	identifier := l.settings.scheme + ":" + strings.ReplaceAll(userCode, "\n", " ")
	arguments := append([]string{"tag", "usage"}, l.options(ctx, isExact)...)
	output, err := l.run(ctx, identifier+"\n", arguments...)
	if errors.Is(err, errRefused) {
		return nil, err
	}
	if err != nil {
		return nil, fmt.Errorf("%s tag usage: %w", l.program, err)
	}

	usages, err := parseUsages(output)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", l.program, err)
	}
	if len(usages) == 0 {
		// The program may have been replaced since the start. An older one misses the reports of other bureaus,
		// and its empty list looks like any other.
		return nil, l.checkVersion(ctx)
	}
	return usages, nil
}

// floor returns the time before which reports have expired. It is the year 1970 if none have.
func (l ledger) floor(ctx context.Context) (time.Time, error) {
	output, err := l.run(ctx, "", append([]string{"retention", "status"}, l.connection(ctx)...)...)
	if err != nil {
		return time.Time{}, fmt.Errorf("%s retention status: %w", l.program, err)
	}

	var status struct {
		Floor struct {
			BeforeMs int64 `json:"before_ms"`
		} `json:"floor"`
	}
	if err := json.Unmarshal(output, &status); err != nil {
		return time.Time{}, fmt.Errorf("%s retention status: %w", l.program, err)
	}
	return time.UnixMilli(status.Floor.BeforeMs).UTC(), nil
}

// check searches for a code that nobody has, to see whether a search would succeed.
func (l ledger) check(ctx context.Context) error {
	_, err := l.usages(ctx, probeCode, true)
	return err
}

func (l ledger) options(ctx context.Context, isExact bool) []string {
	options := append(l.connection(ctx), "--keys="+l.settings.keys)
	if isExact {
		options = append(options, "--exact")
	}
	return options
}

// connection returns the options that every command takes.
func (l ledger) connection(ctx context.Context) []string {
	options := []string{"--output=json"}
	if l.settings.contexts != "" {
		options = append(options, "--config="+l.settings.contexts)
	}
	if l.settings.context != "" {
		options = append(options, "--context="+l.settings.context)
	}
	if deadline, ok := ctx.Deadline(); ok {
		// Rounded down, so that muniment can usually say why the ledger does not answer before it is killed.
		seconds := min(max(int64(time.Until(deadline)/time.Second), 1), deadlineSecondsMax)
		options = append(options, fmt.Sprint("--deadline=", seconds))
	}
	return options
}

// run runs muniment, and kills it when ctx ends. An identifier belongs only in stdin, because other
// users can see a process's arguments. The errors of muniment never repeat one, so they may be logged.
func (l ledger) run(ctx context.Context, stdin string, arguments ...string) ([]byte, error) {
	command := exec.CommandContext(ctx, l.program, arguments...)
	command.Stdin = strings.NewReader(stdin)
	// If the program is a wrapper, its child can keep the pipes open after the kill.
	command.WaitDelay = time.Second
	output, err := command.Output()
	if err == nil {
		return output, nil
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && len(exit.Stderr) > 0 {
		// A warning may come first, so the prefix can start any line.
		if exit.ExitCode() == exitUsage && strings.Contains("\n"+string(exit.Stderr), "\n"+refusalPrefix) {
			return nil, errRefused
		}
		err = fmt.Errorf("%w: %s", err, bytes.TrimSpace(exit.Stderr))
	}
	if ctx.Err() != nil {
		err = fmt.Errorf("%w: %w", ctx.Err(), err)
	}
	return nil, err
}
