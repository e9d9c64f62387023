package muniment_test

import (
	"encoding/base64"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"muniment.example/muniment"
	"muniment.example/muniment/internal/testenv"
)

func TestARecordIsFoundByItsPersonWithTheCommandLinesKeys(t *testing.T) {
	t.Parallel()
	const residentNumber, bureau = "11010519491231002x", 1
	ctx, client, keyDirectory := within(t, patience), sharedClient(t), filepath.Join(t.TempDir(), "keys")
	testenv.Run(t, "muniment", "--config", filepath.Join(sharedDir(t), "contexts.toml"), "--context", "hefei",
		"tag", "keys", keyDirectory, "--from", "2024")
	record := accesses(1)[0]
	record.OccurredAt = time.Date(2025, time.January, 1, 7, 0, 0, 0, time.FixedZone("", 8*3600))
	access := record.Body.(muniment.AccessExecuted)

	// The manual shows both functions.
	addTag := func() error {
		keys, err := client.TagKeys(keyDirectory)
		if err != nil {
			return err
		}
		tag, err := keys.Tag("cn-id:"+residentNumber, record.OccurredAt)
		if err != nil {
			return err
		}
		access.SubjectTags = [][]byte{tag}
		return nil
	}
	keys := must(client.TagKeys(keyDirectory))(t)
	search := func() (*muniment.Answer, error) {
		tags, err := keys.Tags("cn-id:" + residentNumber)
		if err != nil {
			return nil, err
		}
		question := muniment.Question{SubjectTags: tags, Submitters: []uint32{bureau}}
		return client.Query(ctx, question, muniment.Unproven())
	}
	check(t, addTag())
	record.Body = access
	tag, written := access.SubjectTags[0], must(client.Submit(ctx, record))(t)
	answer := must(search())(t)
	if found := must(collect(answer.Entries(ctx)))(t); len(found) != 1 || found[0].Leaf != written.Leaf {
		t.Errorf("found %v, want leaf %d", found, written.Leaf)
	}

	command := exec.CommandContext(ctx, testenv.Program(t, "muniment"),
		"tag", "--keys", keyDirectory, "--at", record.OccurredAt.Format(time.RFC3339))
	command.Stdin = strings.NewReader("cn-id:" + residentNumber + "\n")
	if printed := must(command.Output())(t); string(printed) != base64.StdEncoding.EncodeToString(tag)+"\n" {
		t.Errorf("the command line prints %s for the tag %x", printed, tag)
	}
	_, err := keys.Tag("cn-id:"+residentNumber, time.Time{})
	wantIs(t, err, muniment.ErrNoTagKey)
	if _, err := connect(t, configOf(t, sharedDir(t), "bozhou")).TagKeys(keyDirectory); err == nil {
		t.Error("another bureau's client loaded the keys")
	}
}

func TestRecordsAreFoundUnderEveryKeyThatTheCommandLineReplaced(t *testing.T) {
	t.Parallel()
	const person = "id:replaced"
	ctx, client, dir := within(t, patience), sharedClient(t), filepath.Join(t.TempDir(), "keys")
	var written []uint64
	writeAfter := func(command ...string) *muniment.TagKeys {
		context := []string{"--config", filepath.Join(sharedDir(t), "contexts.toml"), "--context", "hefei", "tag"}
		testenv.Run(t, "muniment", slices.Concat(context, command, []string{dir, "--from", "2016"})...)
		keys, record := must(client.TagKeys(dir))(t), accesses(1)[0]
		record.OccurredAt = time.Date(2024, time.June, 1, 0, 0, 0, 0, time.UTC)
		access := record.Body.(muniment.AccessExecuted)
		access.SubjectTags = [][]byte{must(keys.Tag(person, record.OccurredAt))(t)}
		record.Body = access
		written = append(written, must(client.Submit(ctx, record))(t).Leaf)
		return keys
	}
	search := func(tags [][]byte) (leaves []uint64) {
		answer := must(client.Query(ctx, muniment.Question{SubjectTags: tags, Submitters: []uint32{1}}))(t)
		for _, entry := range must(collect(answer.Entries(ctx)))(t) {
			leaves = append(leaves, entry.Leaf)
		}
		return leaves
	}
	writeAfter("keys", "--until", "2024")
	keys := writeAfter("replace")
	if found := search(must(keys.Tags(person))(t)); !slices.Equal(found, written) {
		t.Errorf("found %v, want %v", found, written)
	}

	// Nine years of eight keys are more than one question allows.
	for range 6 {
		keys = writeAfter("replace")
	}
	tags := must(keys.Tags(person))(t)
	_, err := client.Query(ctx, muniment.Question{SubjectTags: tags, Submitters: []uint32{1}})
	if err == nil || !strings.Contains(err.Error(), "at most 64") {
		t.Errorf("a question with %d tags: %v", len(tags), err)
	}
	if found := append(search(tags[:64]), search(tags[64:])...); !slices.Equal(found, written) {
		t.Errorf("found %v with two questions, want %v", found, written)
	}
}
