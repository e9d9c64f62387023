package muniment_test

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"muniment.example/muniment"
)

const contexts = `current = "one"
later = true

[contexts.one]
endpoints = ["member.test:7443"]
certificate = "pki/client.pem"
key = "pki/client.key"
trust = "/etc/muniment/trust.json"
bureau = 3
import_key = "import.key"
authorities = [{ ca = "ca.pem" }]

[contexts.two]
endpoints = ["[::1]:7443"]
certificate = "client.pem"
key = "client.key"
trust = "trust.json"
state = "state"
admission_key = "admission.key"
stream_key = "outbox.key"
short_receipts = true
authorities = [{ ca = "ca.pem", trust_domain = "hefei.example" }]
`

func TestLoadContext(t *testing.T) {
	home := t.TempDir()
	dir := filepath.Join(home, ".config", "muniment")
	in := func(path string) string { return filepath.Join(dir, path) }
	check(t, os.MkdirAll(in("pki"), 0o700))
	check(t, os.WriteFile(in("contexts.toml"), []byte(contexts), 0o600))
	t.Setenv("HOME", home)
	for _, name := range []string{"XDG_CONFIG_HOME", "MUNIMENT_CONFIG", "MUNIMENT_CONTEXT"} {
		t.Setenv(name, "")
	}
	want := func(file, name string, want muniment.Config) {
		t.Helper()
		if got := must(muniment.LoadContext(file, name))(t); !reflect.DeepEqual(got, want) {
			t.Errorf("got  %+v\nwant %+v", got, want)
		}
	}
	one := muniment.Config{
		Endpoints: []string{"member.test:7443"}, Certificate: in("pki/client.pem"), Key: in("pki/client.key"),
		Authorities: []muniment.Authority{{CA: in("ca.pem")}}, Trust: "/etc/muniment/trust.json", Bureau: 3,
	}
	two := muniment.Config{
		Endpoints: []string{"[::1]:7443"}, Certificate: in("client.pem"), Key: in("client.key"),
		Authorities: []muniment.Authority{{TrustDomain: "hefei.example", CA: in("ca.pem")}}, Trust: in("trust.json"),
		State: in("state"), AdmissionKey: in("admission.key"), StreamKey: in("outbox.key"), ShortReceipts: true,
	}
	want("", "", one)
	want("", "two", two)

	one.StreamKey = in("pki/stream.key")
	check(t, os.WriteFile(one.StreamKey, nil, 0o600))
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_CONFIG_HOME", filepath.Dir(dir))
	want("", "", one)

	t.Setenv("XDG_CONFIG_HOME", "")
	t.Setenv("MUNIMENT_CONFIG", in("contexts.toml"))
	t.Setenv("MUNIMENT_CONTEXT", "two")
	want("", "", two)
	t.Chdir(dir)
	want("contexts.toml", "one", one)

	if _, err := muniment.LoadContext("", "three"); err == nil || !strings.Contains(err.Error(), `["one" "two"]`) {
		t.Errorf("an unknown context: %v", err)
	}
}

func TestAMutatedContextsFileIsUsableOrNamedInTheError(t *testing.T) {
	t.Parallel()
	file, random := filepath.Join(t.TempDir(), "contexts.toml"), rand.New(rand.NewPCG(1, 2))
	pieces := []string{"", `"`, "[", "]", "=", "\n", "-", "#", ":", "\xff"}
	for range 500 {
		at := random.IntN(len(contexts) - 3)
		text := contexts[:at] + pieces[random.IntN(len(pieces))] + contexts[at+random.IntN(3):]
		check(t, os.WriteFile(file, []byte(text), 0o600))
		config, err := muniment.LoadContext(file, "one")
		if err != nil && !strings.Contains(err.Error(), file) ||
			err == nil && (len(config.Endpoints) == 0 || !filepath.IsAbs(config.Key)) {
			t.Fatalf("got %+v, %v for\n%s", config, err, text)
		}
	}
}

func TestNewNamesWhatIsWrong(t *testing.T) {
	t.Parallel()
	good := configOf(t, sharedDir(t), "hefei")
	for want, change := range map[string]func(*muniment.Config){
		"no endpoint":           func(c *muniment.Config) { c.Endpoints = nil },
		"is not host:port":      func(c *muniment.Config) { c.Endpoints = []string{"https://member.test:7443"} },
		"client.pem with key":   func(c *muniment.Config) { c.Key = c.Certificate },
		"has no certificate":    func(c *muniment.Config) { c.Authorities = []muniment.Authority{{CA: c.Key}} },
		"has two authorities":   func(c *muniment.Config) { c.Authorities = append(c.Authorities[:1:1], c.Authorities[0]) },
		"not a JSON object":     func(c *muniment.Config) { c.Trust = c.Certificate },
		"exactly 32 raw bytes":  func(c *muniment.Config) { c.StreamKey = c.Key },
		"is not an Ed25519 key": func(c *muniment.Config) { c.AdmissionKey = c.Key },
	} {
		config := good
		change(&config)
		if _, err := muniment.New(config); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
