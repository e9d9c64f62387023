package outbox_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"muniment.example/muniment"
)

// editContexts returns a copy of a file, edited by pairs of old and new text. Its state directory is its own: a
// stopped process would keep the lock on a shared one.
func editContexts(t testing.TB, contexts string, edits ...string) string {
	edits = append(edits, `"state/`, `"state/`+letters()+"/")
	text := strings.NewReplacer(edits...).Replace(string(must(os.ReadFile(contexts))(t)))
	file := filepath.Join(filepath.Dir(contexts), letters()+".toml")
	check(t, os.WriteFile(file, []byte(text), 0o600))
	return file
}

func loadConfig(t testing.TB, contexts, name string) muniment.Config {
	config := must(muniment.LoadContext(contexts, name))(t)
	// The default is in the home directory, where one run's copy of a stored ledger would be a fork of the next.
	config.State = t.TempDir()
	return config
}

func newClient(t testing.TB, contexts, name string) *muniment.Client {
	client := must(muniment.New(loadConfig(t, contexts, name), muniment.WithTimeout(patience)))(t)
	t.Cleanup(func() { client.Close() })
	return client
}
