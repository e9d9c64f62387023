package muniment

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"muniment.example/muniment/internal/testenv"
)

type tagVectors struct {
	Identifiers []struct{ Input, Identifier, Error string }
	Years       []struct {
		Ms   int64
		Year int
	}
	Tags []struct {
		Suite, Origin, Input string
		Key, Check, Tag      testenv.Hex
	}
	Directories []tagDirectory
	Replaced    []tagDirectory `json:"replaced_directories"`
	Refused     []struct {
		Why   string
		Files map[string]string
	} `json:"refused_directories"`
}

type tagDirectory struct {
	Why, Suite, Origin, Input string
	Bureau                    uint32
	Files                     map[string]string
	Tags                      []struct {
		Ms    int64
		Tag   testenv.Hex
		Error string
	}
	Search struct {
		Years   []int
		Tags    []testenv.Hex
		Missing int
	}
}

func (d tagDirectory) owner() tagOwner { return tagOwner{d.Origin, d.Suite, d.Bureau} }

// tagRefusals has a part of the message for each refusal that the data format names.
var tagRefusals = map[string]string{
	"no_scheme": "no scheme", "scheme": "scheme must be", "no_value": "no value", "character": "printable ASCII",
	"too_long": "longer than", "unlisted": "not listed", "destroyed": "is destroyed", "missing": "is missing",
}

func readTagVectors(t *testing.T) tagVectors {
	v := testenv.Vectors[tagVectors](t, "tags")
	if min(len(v.Identifiers), len(v.Years), len(v.Tags), len(v.Directories), len(v.Replaced), len(v.Refused)) == 0 {
		t.Fatal("a group of vectors is empty")
	}
	return v
}

func loadTagFiles(t *testing.T, owner tagOwner, files map[string]string) (*TagKeys, error) {
	dir := t.TempDir()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return owner.load(dir)
}

func isTagRefusal(err, class error, name string) bool {
	return errors.Is(err, class) && tagRefusals[name] != "" && strings.Contains(err.Error(), tagRefusals[name])
}

func TestTagIdentifierVectors(t *testing.T) {
	messages := map[string]string{}
	for _, c := range readTagVectors(t).Identifiers {
		got, err := personIdentifier(c.Input)
		if got != c.Identifier || c.Error != "" && !isTagRefusal(err, ErrInvalidPerson, c.Error) {
			t.Fatalf("%+q: got %+q, %v; want %+q, %s", c.Input, got, err, c.Identifier, c.Error)
		}
		// One message for all inputs shows that it repeats none of them.
		if earlier, ok := messages[c.Error]; ok && earlier != fmt.Sprint(err) {
			t.Errorf("%+q: the message depends on the input: %v", c.Input, err)
		}
		messages[c.Error] = fmt.Sprint(err)
	}
	if _, err := personIdentifier("id:\xff"); !isTagRefusal(err, ErrInvalidPerson, "character") {
		t.Errorf("bytes that are not UTF-8: %v", err)
	}
}

func TestTagVectorsInEachYearAndZone(t *testing.T) {
	vectors := readTagVectors(t)
	for i := range max(len(vectors.Tags), len(vectors.Years)) {
		c, at := vectors.Tags[i%len(vectors.Tags)], vectors.Years[i%len(vectors.Years)]
		year := min(time.UnixMilli(at.Ms).UTC().Year(), 9999)
		if at.Year != 0 {
			year = at.Year
		}
		keys, err := loadTagFiles(t, tagOwner{c.Origin, c.Suite, 1}, map[string]string{
			"index": fmt.Sprintf("muniment/v1/tag-keys\n%s\nsuite %s\nbureau 1\n%d %x\n", c.Origin, c.Suite, year, c.Check),

			fmt.Sprint(year, ".key"): fmt.Sprintf("%x", c.Key),
		})
		if err != nil {
			t.Fatal(err)
		}
		for _, hours := range []int{-8, 0, 8} {
			tag, err := keys.Tag(c.Input, time.UnixMilli(at.Ms).In(time.FixedZone("", hours*3600)))
			if at.Year == 0 && !isTagRefusal(err, ErrNoTagKey, "unlisted") || at.Year != 0 && !bytes.Equal(tag, c.Tag) {
				t.Errorf("%s, %+q at %d: got %x, %v; want %x", c.Suite, c.Input, at.Ms, tag, err, c.Tag)
			}
		}
	}
}

func TestTagDirectoryVectors(t *testing.T) {
	vectors := readTagVectors(t)
	for _, d := range slices.Concat(vectors.Directories, vectors.Replaced) {
		keys, err := loadTagFiles(t, d.owner(), d.Files)
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range d.Tags {
			tag, err := keys.Tag(d.Input, time.UnixMilli(c.Ms))
			if !bytes.Equal(tag, c.Tag) || c.Error != "" && !isTagRefusal(err, ErrNoTagKey, c.Error) {
				t.Errorf("%s at %d: got %x, %v; want %x, %s", d.Suite, c.Ms, tag, err, c.Tag, c.Error)
			}
		}
		others := []tagOwner{{"a.example/1", d.Suite, d.Bureau}, {d.Origin, "md5", d.Bureau}, {d.Origin, d.Suite, 9}}
		for _, other := range others {
			if _, err := loadTagFiles(t, other, d.Files); err == nil || !strings.Contains(err.Error(), "instead of") {
				t.Errorf("keys of %v for %v: %v", d.owner(), other, err)
			}
		}
	}
	original := slices.IndexFunc(vectors.Directories, func(d tagDirectory) bool { return d.Suite == "sha256" })
	for _, c := range vectors.Refused {
		if _, err := loadTagFiles(t, vectors.Directories[original].owner(), c.Files); err == nil {
			t.Errorf("accepted a directory with %s", c.Why)
		}
	}
}

func TestTagsForASearchCoverEveryYearOrFail(t *testing.T) {
	d := readTagVectors(t).Directories[0]
	index := strings.SplitAfter(d.Files["index"], "\n")
	header := strings.Join(index[:tagHeaderLines], "")
	hasKey := regexp.MustCompile("b3b81c|179 184 28|0xb3, 0xb8") // The start of the key of 2025.
	search := func(index string) ([][]byte, error) {
		d.Files["index"] = index
		keys, err := loadTagFiles(t, d.owner(), d.Files)
		if err != nil {
			t.Fatal(err)
		}
		if printed := fmt.Sprintf("%v %#v", keys, keys); hasKey.MatchString(printed) {
			t.Errorf("a key is printed: %s", printed)
		}
		return keys.Tags(d.Input)
	}
	if _, err := search(d.Files["index"]); !isTagRefusal(err, ErrNoTagKey, "missing") {
		t.Errorf("without the key of 2024: %v", err)
	}
	tags, err := search(header + "2024 destroyed\n" + index[6] + index[7])
	if !slices.EqualFunc(tags, [][]byte{d.Tags[3].Tag, d.Tags[5].Tag}, bytes.Equal) {
		t.Errorf("got %x, %v", tags, err)
	}
	if tags, err := search(header + "2025 destroyed\n"); !errors.Is(err, ErrNoTagKey) {
		t.Errorf("with every key destroyed: %x, %v", tags, err)
	}
}

func TestTagsForASearchCoverEveryKeyOfAYearOrFail(t *testing.T) {
	for _, d := range readTagVectors(t).Replaced {
		keys, err := loadTagFiles(t, d.owner(), d.Files)
		if err != nil {
			t.Fatalf("%s: %v", d.Why, err)
		}
		tags, err := keys.Tags(d.Input)
		if year := d.Search.Missing; year != 0 {
			_, errOfYear := keys.TagsIn(d.Input, year)
			for _, err := range []error{err, errOfYear} {
				name := regexp.MustCompile(fmt.Sprint(year, `(-[2-8])?\.key`)).FindString(fmt.Sprint(err))
				if !isTagRefusal(err, ErrNoTagKey, "missing") || name == "" || d.Files[name] != "" {
					t.Errorf("%s: got %v, want the missing file of %d", d.Why, err, year)
				}
			}
			continue
		}
		want := testenv.Bytes(d.Search.Tags)
		if !slices.EqualFunc(tags, want, bytes.Equal) || !slices.Equal(keys.Years(), d.Search.Years) {
			t.Errorf("%s: got %x in %v, %v", d.Why, tags, keys.Years(), err)
		}
		var byYear [][]byte
		for _, year := range slices.Compact(keys.Years()) {
			tags, _ := keys.TagsIn(d.Input, year)
			byYear = append(byYear, tags...)
		}
		if !slices.EqualFunc(byYear, want, bytes.Equal) {
			t.Errorf("%s: got %x year by year", d.Why, byYear)
		}
	}
}

func TestTagsOfOneYearNeedOnlyThatYearAndAreNeverEmpty(t *testing.T) {
	d := readTagVectors(t).Directories[0]
	keys, err := loadTagFiles(t, d.owner(), d.Files)
	if err != nil {
		t.Fatal(err)
	}
	if tags, err := keys.TagsIn(d.Input, 2025); len(tags) != 1 || !bytes.Equal(tags[0], d.Tags[3].Tag) {
		t.Errorf("got %x, %v", tags, err)
	}
	for year, refusal := range map[int]string{2022: "unlisted", 2023: "destroyed", 2024: "missing", 2027: "unlisted"} {
		if tags, err := keys.TagsIn(d.Input, year); !isTagRefusal(err, ErrNoTagKey, refusal) {
			t.Errorf("%d: got %x, %v; want %s", year, tags, err, refusal)
		}
	}
}

func TestTagsOfADamagedDirectoryAreRefusedOrUnchanged(t *testing.T) {
	d, random := readTagVectors(t).Directories[0], rand.New(rand.NewPCG(1, 2))
	for range 300 {
		files, name := maps.Clone(d.Files), []string{"index", "2025.key"}[random.IntN(2)]
		at := random.IntN(len(files[name]))
		files[name] = files[name][:at] + []string{"", "0", "f", "\n", " ", "\xff"}[random.IntN(6)] +
			files[name][at+random.IntN(2):]
		if keys, err := loadTagFiles(t, d.owner(), files); err == nil {
			if tag, err := keys.Tag(d.Input, time.UnixMilli(d.Tags[3].Ms)); !bytes.Equal(tag, d.Tags[3].Tag) {
				t.Errorf("%s is %q: got %x, %v", name, files[name], tag, err)
			}
		}
	}
}
