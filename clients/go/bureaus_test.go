package muniment_test

import (
	"encoding/json"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"muniment.example/muniment"
	"muniment.example/muniment/internal/cluster"
	"muniment.example/muniment/internal/testenv"
)

const setupOrigin = "anhui.example/ledger/2026"

// bureaus is a cluster whose files `munimentd setup` made, so that its members can change.
type bureaus struct {
	*cluster.Cluster
	*testenv.Ports
}

// foundBureaus returns a running ledger of these founders.
func foundBureaus(t *testing.T, founders ...string) *bureaus {
	t.Helper()
	return foundBureausWith(t, nil, founders...)
}

// foundBureausWith takes more options for `munimentd founding`.
func foundBureausWith(t *testing.T, options []string, founders ...string) *bureaus {
	t.Helper()
	b := &bureaus{Ports: testenv.ReservePorts(t), Cluster: cluster.Empty(t)}
	founding := []string{"founding", "--origin", setupOrigin, "--suite", "sha256", "--out", b.File("founding")}
	founding = append(founding, options...)
	for _, code := range founders {
		b.create(t, code)
		founding = append(founding, b.File(code, "keys", "founder.toml"))
	}
	testenv.Run(t, "munimentd", founding...)
	b.finish(t, founders[0], "--founding", b.File("founding"), "--first")
	for _, code := range founders[1:] {
		b.finish(t, code, "--founding", b.File("founding"))
	}
	b.awaitMembers(t, founders...)
	return b
}

func (b *bureaus) create(t *testing.T, code string) {
	t.Helper()
	testenv.Run(t, "munimentd", "setup", "new", b.File(code), "--origin", setupOrigin, "--suite", "sha256", "--code", code,
		"--region", "gbt2260:340100", "--trust-domain", code+".example",
		"--peer-address", b.FreeAddress(t), "--client-address", b.FreeAddress(t))
}

// finish completes a bureau's files, and starts its member.
func (b *bureaus) finish(t *testing.T, code string, options ...string) {
	t.Helper()
	testenv.Run(t, "munimentd", append([]string{"setup", "finish", b.File(code), "--internal-listen", b.FreeAddress(t)},
		options...)...)
	b.Start(t, code)
}

// config returns the context of a bureau's service, without a state directory.
func (b *bureaus) config(t *testing.T, code string) muniment.Config {
	t.Helper()
	return configOf(t, b.File(code), code)
}

// admin returns a command of a bureau's administrator.
func (b *bureaus) admin(t *testing.T, code string, args ...string) *exec.Cmd {
	context := []string{"--config", b.File(code, "contexts.toml"), "--context", code + "-admin", "--deadline", "120"}
	command := exec.CommandContext(within(t, patience), testenv.Program(t, "muniment"), append(context, args...)...)
	command.Dir = b.Dir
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
	b.byMajority(t, majority, "member", "invite", b.File(code, "keys", "join-request"))
	b.finish(t, code, "--invitation", b.File(code+".invitation"))
}

// remove removes a member, and waits until it exits.
func (b *bureaus) remove(t *testing.T, code string, majority ...string) {
	t.Helper()
	b.byMajority(t, majority, "member", "remove", code, "--reason", "It has merged with Hefei")
	b.AwaitExit(t, code)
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
