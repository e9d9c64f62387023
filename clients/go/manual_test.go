package muniment_test

import (
	"regexp"
	"strings"
	"testing"

	"muniment.example/muniment/internal/testenv"
)

func TestTheManualsSnippetsAreTakenFromTests(t *testing.T) {
	words := func(text []byte) string { return strings.Join(strings.Fields(string(text)), " ") }
	var compiled string
	for _, file := range []string{
		"example_test.go", "verify/example_test.go", "munimenttest/munimenttest_test.go", "spelling/spelling_test.go",
		"tags_test.go", "munimenttest/fake_test.go", "checked_access_test.go", "licence_check_test.go",
		"found_authorisation_test.go", "condition_test.go", "permit_test.go",
	} {
		compiled += words(testenv.RepositoryFile(t, "clients/go/"+file))
	}
	manual := testenv.RepositoryFile(t, "docs/clients/go.md")
	snippets := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllSubmatch(manual, -1)
	if len(snippets) == 0 {
		t.Error("the manual has no snippets")
	}
	for _, snippet := range snippets {
		// A snippet may leave out the end of a block.
		if !strings.Contains(compiled, strings.TrimRight(words(snippet[1]), " }")) {
			t.Errorf("no test or example has this snippet:\n%s", snippet[1])
		}
	}
}
