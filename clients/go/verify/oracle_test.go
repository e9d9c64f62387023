package verify

import (
	"bufio"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"muniment.example/muniment/internal/child"
	"muniment.example/muniment/internal/testenv"
)

// An oracle is the Rust verifier. crates/shared/core/examples/verifier_oracle.rs describes its protocol.
type oracle struct {
	requests io.Writer
	replies  *bufio.Reader
}

// startOracle runs the Rust verifier until the test ends.
func startOracle(t testing.TB) oracle {
	t.Helper()
	programs := filepath.Dir(testenv.Program(t, "muniment"))
	command := exec.Command(filepath.Join(programs, "examples", "verifier_oracle"))
	command.Stderr = os.Stderr
	requests, inErr := command.StdinPipe()
	replies, outErr := command.StdoutPipe()
	exited, err := child.Start(command)
	if err := errors.Join(inErr, outErr, err); err != nil {
		t.Fatalf("%v: build it with `cargo test --workspace --no-run`", err)
	}
	t.Cleanup(func() {
		requests.Close()
		<-exited
	})
	return oracle{requests, bufio.NewReader(replies)}
}

// agrees fails the test unless the Rust verifier's reply for a file is ours.
func (o oracle) agrees(t *testing.T, kind string, trust, file []byte, ours string) {
	t.Helper()
	encode := base64.StdEncoding.EncodeToString
	_, writeErr := fmt.Fprintln(o.requests, kind, encode(trust), encode(file))
	reply, readErr := o.replies.ReadString('\n')
	theirs := strings.TrimSuffix(reply, "\n")
	if strings.HasSuffix(theirs, " conflict") {
		theirs = "2 format" // This package reads no conflict files.
	}
	if err := errors.Join(writeErr, readErr); err != nil || ours != theirs {
		t.Fatalf("Go:   %s\nRust: %s (%v)\ntrust file: %q\n%s: %q", ours, theirs, err, trust, kind, file)
	}
}

// The functions below give our results in the words of the oracle's replies.

func describeFailure(t testing.TB, err error) string {
	t.Helper()
	failure := outcomeOf(t, err)
	return fmt.Sprintf("%d %s", failure.ExitCode, failure.Step)
}

func describeTrust(trust *Trust) string {
	text := fmt.Sprintf("0 %s %s %v", trust.Origin(), trust.Suite(), trust.LedgerID())
	for _, list := range trust.epochs {
		text += fmt.Sprintf(" members %v", list.digest)
		if list.last != nil {
			text += fmt.Sprintf(" last %d %v", list.last.Size, list.last.Root)
		}
	}
	return text
}

func describeReceipt(r *Receipt) string {
	return fmt.Sprintf("0 %s existed %d client %v old-keys %v",
		describeLeaf(&r.Leaf), r.Checkpoint.ExistedBy.Unix(), r.SignedByClient, r.OtherEpoch)
}

func describeAnswer(a *Answer, leaves []*Leaf) string {
	text := "0"
	for _, leaf := range leaves {
		text += " " + describeLeaf(leaf)
	}
	return fmt.Sprintf("%s signers %d existed %d old-keys %v",
		text, len(a.Signers), a.Checkpoint.ExistedBy.Unix(), a.OtherEpoch)
}

func describeLeaf(leaf *Leaf) string {
	judged := "unknown"
	if flags, ok := leaf.Judged(); ok {
		judged = fmt.Sprintf("%x", uint64(flags|leaf.Flags))
	}
	return fmt.Sprintf("leaf %d %x judged %s", leaf.Index, leaf.stub, judged)
}
