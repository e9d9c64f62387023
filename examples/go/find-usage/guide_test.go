package main

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"muniment.example/muniment/munimenttest"
)

func TestTheGuidesRequestGetsTheGuidesResponse(t *testing.T) {
	page, err := os.ReadFile("../../../docs/subjects.md")
	check(t, err)
	find := func(pattern string) string {
		match := regexp.MustCompile(pattern).FindSubmatch(page)
		if match == nil {
			t.Fatalf("nothing in the guide matches %q", pattern)
		}
		return string(match[1])
	}
	block := func(label string) string { return find("(?s)```" + label + "\n(.*?)```") }
	s := scene{T: t, ledger: munimenttest.Start(t), keys: filepath.Join(t.TempDir(), "tag-keys")}
	shell := exec.CommandContext(t.Context(), "bash", "-ec", block("sh keys")+block("sh import"))
	shell.Dir, shell.Env = filepath.Dir(s.keys), append(os.Environ(), "MUNIMENT_CONFIG="+s.ledger.ContextsFile())
	if output, err := shell.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}

	t.Chdir(shell.Dir)
	a := s.start(strings.Fields(find(`\n\./find-usage (.*)`))...)
	var response bytes.Buffer
	check(t, json.Compact(&response, []byte(block("json response"))))
	a.want(find(`'http://`+regexp.QuoteMeta(defaultAddress)+`(/v2/findUsage.*)'`), "200 "+response.String())
}
