package outbox_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"muniment.example/muniment/internal/testenv"
)

var (
	configuredNode     = regexp.MustCompile(`(?m)^node = (\d+)`)
	configuredEndpoint = regexp.MustCompile(`\[client\][^[]*listen = "([^"]+)"`)
)

// startStoredLedger runs a copy of a release's ledger from tests/compat on free ports, and returns its contexts file.
func startStoredLedger(t *testing.T, release string) (contexts string) {
	home := t.TempDir()
	check(t, complete(exec.Command("tar", "-xf", filepath.Join(release, "ledger.tar.xz"), "-C", home)))

	ports := testenv.ReservePorts(t)
	var members []*exec.Cmd
	var peers, movedEndpoints []string
	for _, file := range must(filepath.Glob(filepath.Join(home, "ledger/*/munimentd.toml")))(t) {
		config := string(must(os.ReadFile(file))(t))
		endpoint := ports.FreeAddress(t)
		peer := ports.FreeAddress(t)
		movedEndpoints = append(movedEndpoints, configuredEndpoint.FindStringSubmatch(config)[1], endpoint)
		peers = append(peers, fmt.Sprint(configuredNode.FindStringSubmatch(config)[1], "=", peer))

		members = append(members, exec.Command(testenv.Program(t, "munimentd"), "serve", "--config="+file,
			"--set=client.listen="+endpoint, "--set=peer.listen="+peer, "--set=internal.listen="+ports.FreeAddress(t)))
	}

	for _, member := range members {
		member.Dir = home
		member.Args = append(member.Args, "--set=peer.addresses="+strings.Join(peers, ","))
		start(t, member)
	}
	return editContexts(t, filepath.Join(home, "ledger/contexts.toml"), movedEndpoints...)
}
