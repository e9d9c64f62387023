package muniment_test

import (
	"encoding/json"
	"net"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"

	"muniment.example/muniment"
	"muniment.example/muniment/internal/testenv"
)

const setupOrigin = "anhui.example/ledger/2026"

// bureaus is a cluster whose files `munimentd setup` made, so that its members can change.
type bureaus struct {
	*cluster
	nextPort int
}

// foundBureaus returns a running ledger of these founders.
func foundBureaus(t *testing.T, founders ...string) *bureaus {
	t.Helper()
	b := &bureaus{nextPort: reservePorts(t), cluster: emptyCluster(t)}
	founding := []string{"founding", "--origin", setupOrigin, "--suite", "sha256", "--out", b.file("founding")}
	for _, code := range founders {
		b.create(t, code)
		founding = append(founding, b.file(code, "keys", "founder.toml"))
	}
	run(t, "munimentd", founding...)
	b.finish(t, founders[0], "--founding", b.file("founding"), "--first")
	for _, code := range founders[1:] {
		b.finish(t, code, "--founding", b.file("founding"))
	}
	b.awaitMembers(t, founders...)
	return b
}

// reservePorts returns the first of 49 ports, below those of `munimentd dev` and of outgoing connections.
// Listening on the port before them tells the tests of all languages that they are taken.
func reservePorts(t *testing.T) int {
	t.Helper()
	for port := 2000; port < 10000; port += 50 {
		if reservation, err := net.Listen("tcp", "127.0.0.1:"+strconv.Itoa(port)); err == nil {
			t.Cleanup(func() { reservation.Close() })
			return port + 1
		}
	}
	t.Fatal("no block of ports is free")
	return 0
}

func (b *bureaus) freeAddress(t *testing.T) string {
	t.Helper()
	for b.nextPort%50 != 0 {
		address := "127.0.0.1:" + strconv.Itoa(b.nextPort)
		b.nextPort++
		if listener, err := net.Listen("tcp", address); err == nil {
			check(t, listener.Close())
			return address
		}
	}
	t.Fatal("the block of ports is used up")
	return ""
}

func (b *bureaus) create(t *testing.T, code string) {
	t.Helper()
	run(t, "munimentd", "setup", "new", b.file(code), "--origin", setupOrigin, "--suite", "sha256", "--code", code,
		"--region", "gbt2260:340100", "--trust-domain", code+".example",
		"--peer-address", b.freeAddress(t), "--client-address", b.freeAddress(t))
}

// finish completes a bureau's files, and starts its member.
func (b *bureaus) finish(t *testing.T, code string, options ...string) {
	t.Helper()
	run(t, "munimentd", append([]string{"setup", "finish", b.file(code), "--internal-listen", b.freeAddress(t)},
		options...)...)
	b.start(t, code)
}

// config returns the context of a bureau's service, without a state directory.
func (b *bureaus) config(t *testing.T, code string) muniment.Config {
	t.Helper()
	return configOf(t, b.file(code), code)
}

// admin returns a command of a bureau's administrator.
func (b *bureaus) admin(t *testing.T, code string, args ...string) *exec.Cmd {
	context := []string{"--config", b.file(code, "contexts.toml"), "--context", code + "-admin", "--deadline", "120"}
	command := exec.CommandContext(within(t, patience), testenv.Program(t, "muniment"), append(context, args...)...)
	command.Dir = b.dir
	return command
}

// decide repeats a command while it is refused because a member that has just started counts as unhealthy.
func (b *bureaus) decide(t *testing.T, code string, args ...string) string {
	t.Helper()
	var output []byte
	eventually(t, "healthy members", func() bool {
		var stderr strings.Builder
		var err error
		command := b.admin(t, code, args...)
		command.Stderr = &stderr
		if output, err = command.Output(); err != nil && !strings.Contains(stderr.String(), "are healthy") {
			t.Fatalf("%v: %v\n%s", args, err, &stderr)
		}
		return err == nil
	})
	return string(output)
}

// byMajority lets the first bureau propose, and the others approve.
func (b *bureaus) byMajority(t *testing.T, majority []string, proposal ...string) {
	t.Helper()
	leaf := strings.Fields(b.decide(t, majority[0], proposal...))[1]
	for _, code := range majority[1:] {
		b.decide(t, code, "proposal", "approve", leaf)
	}
}

// join invites a bureau, and starts its member.
func (b *bureaus) join(t *testing.T, code string, majority ...string) {
	t.Helper()
	b.create(t, code)
	b.byMajority(t, majority, "member", "invite", b.file(code, "keys", "join-request"))
	b.finish(t, code, "--invitation", b.file(code+".invitation"))
}

// remove removes a member, and waits until it exits.
func (b *bureaus) remove(t *testing.T, code string, majority ...string) {
	t.Helper()
	b.byMajority(t, majority, "member", "remove", code, "--reason", "It has merged with Hefei")
	select {
	case <-b.members[code].exited:
		delete(b.members, code)
	case <-within(t, patience).Done():
		t.Fatalf("%s has not exited", code)
	}
}

// awaitMembers waits until exactly these bureaus are members, all healthy, and no change is under way.
func (b *bureaus) awaitMembers(t *testing.T, codes ...string) {
	t.Helper()
	type node struct {
		Bureau, Health string
		WaitsFor       string `json:"waits_for"`
	}
	eventually(t, strings.Join(codes, ", "), func() bool {
		var nodes []node
		output, err := b.admin(t, codes[0], "member", "list", "-o", "json").Output()
		if err != nil {
			return false
		}
		check(t, json.Unmarshal(output, &nodes))
		isMissing := func(code string) bool { return !slices.Contains(nodes, node{code, "healthy", ""}) }
		return len(nodes) == len(codes) && !slices.ContainsFunc(codes, isMissing)
	})
}
