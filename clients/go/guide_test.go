package muniment_test

import (
	"crypto/x509"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"muniment.example/muniment/internal/child"
	"muniment.example/muniment/internal/testenv"
)

// Stock gRPC clients verify a member by its host name, and go-spiffe loads only keys that may sign.
func TestGrpcurlVerifiesAMemberThatWasSetUpByEitherGuide(t *testing.T) {
	t.Parallel()
	b := foundBureaus(t, "hefei")
	checkStockClient(t, b.File("hefei"), "client", b.config(t, "hefei").Endpoints[0])

	dir, client, peer := t.TempDir(), b.FreeAddress(t), b.FreeAddress(t)
	address := strings.Replace(client, "127.0.0.1", "localhost", 1)
	variables := "ORIGIN=a.example/ledger SUITE=sha256 EXCHANGE=$PWD/public BUREAUS=a CODE=a REGION=gbt2260:340100 " +
		"TRUST_DOMAIN=a.example PEER_ADDRESS=" + peer + " CLIENT_ADDRESS=" + address + "\n"
	check(t, os.WriteFile(filepath.Join(dir, "member.env"), []byte(variables), 0o600))
	settings := " --set data=data --set founding=founding --set keys=keys --set node=1 --set internal.listen=" +
		b.FreeAddress(t)
	for port, listen := range map[string]string{"client": client, "peer": peer} {
		settings += strings.ReplaceAll(" --set P.listen="+listen+" --set P.certificate=node.pem --set P.key=node.key", "P", port)
	}
	shell := func(script string) *exec.Cmd {
		command := exec.CommandContext(t.Context(), "bash", "-ec", script)
		programs := filepath.Dir(testenv.Program(t, "munimentd"))
		command.Dir, command.Env = dir, []string{"PATH=" + programs + ":" + os.Getenv("PATH")}
		return command
	}
	script := "mkdir public\n"
	page := testenv.RepositoryFile(t, "tests/packaging/by-hand.md")
	for _, block := range regexp.MustCompile("(?s)```sh (?:founder|once|take)\n(.*?)```").FindAllSubmatch(page, -1) {
		script += string(block[1])
	}
	if output, err := shell(script + "munimentd init --first" + settings).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	exited := must(child.Start(shell("exec munimentd serve" + settings)))(t)
	t.Cleanup(func() { <-exited })
	checkStockClient(t, dir, "service", address)
}

func checkStockClient(t *testing.T, dir, client, address string) {
	t.Helper()
	var output []byte
	defer func() { t.Logf("grpcurl: %s", output) }()
	eventually(t, "grpcurl's call", func() bool {
		command := exec.CommandContext(within(t, patience), testenv.Variable(t, "MUNIMENT_GRPCURL"),
			"-cacert", "ca.pem", "-cert", client+".pem", "-key", client+".key",
			address, "muniment.v1.LedgerService/GetStatistics")
		command.Dir = dir
		var err error
		output, err = command.CombinedOutput()
		return err == nil
	})
	for _, name := range []string{"node", client} {
		if leaf := keyPair(t, dir, "", name).Leaf; leaf.KeyUsage != x509.KeyUsageDigitalSignature {
			t.Errorf("%s has the key usage %b", name, leaf.KeyUsage)
		}
	}
}

func TestPEMFilesMayHaveAByteOrderMark(t *testing.T) {
	t.Parallel()
	config := configOf(t, sharedDir(t), "hefei")
	for _, file := range []*string{&config.Certificate, &config.Key, &config.Authorities[0].CA} {
		marked := filepath.Join(t.TempDir(), "marked")
		check(t, os.WriteFile(marked, append([]byte("\ufeff"), must(os.ReadFile(*file))(t)...), 0o600))
		*file = marked
	}
	must(connect(t, config).Submit(t.Context(), accesses(1)[0]))(t)
}
