package muniment

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/emmansun/gmsm/sm3"

	"muniment.example/muniment/verify"
)

const (
	tagIndexBytesMax = 16384
	tagYearsMax      = 100
	tagHeaderLines   = 4
)

// ErrNoTagKey means that a year is not listed in a directory of tag keys, or that its key is destroyed or missing.
var ErrNoTagKey = errors.New("no tag key")

var (
	tagYearLine = regexp.MustCompile(`^([1-9][0-9]{3}) ([0-9a-f]{64}(?: [0-9a-f]{64}){0,7}|destroyed)$`)
	tagKeyText  = regexp.MustCompile(`^[0-9a-f]{64}\n?$`)
)

// TagKeys computes the tags that stand for persons in one bureau's records. It is safe for concurrent use.
//
// It holds the keys that its directory had when it was loaded, so load it again after any change. Otherwise
// it still tags with a replaced key, and its searches miss the records that have the new key's tags.
//
// docs/reference/data-format.md specifies tags and their directory, in the section "Subject tags".
type TagKeys struct {
	dir   string
	years []tagYear // Consecutive, and never empty.
}

type tagYear struct {
	number int
	// keys is oldest first, and empty if the year is destroyed. An element is nil if its file is missing.
	keys []tagKey
}

// A tagKey computes the HMAC under one key. As a closure, it keeps the key out of anything that prints a struct.
type tagKey func(label, identifier string) []byte

// tagOwner identifies the bureau and the ledger that a directory must belong to.
type tagOwner struct {
	origin, suite string
	bureau        uint32
}

// TagKeys loads a directory of tag keys, and checks that they are those of the client's bureau and ledger.
func (c *Client) TagKeys(dir string) (*TagKeys, error) { return LoadTagKeys(dir, c.Trust(), c.bureau) }

// LoadTagKeys is [Client.TagKeys] for a program without a client, such as one that only fills an outbox.
func LoadTagKeys(dir string, trust *verify.Trust, bureau uint32) (*TagKeys, error) {
	if bureau == 0 {
		return nil, errors.New("muniment: tag keys belong to a bureau, but none is configured: set its number")
	}
	keys, err := tagOwner{trust.Origin(), trust.Suite(), bureau}.load(dir)
	if err != nil {
		return nil, fmt.Errorf("muniment: tag keys in %s: %w", dir, err)
	}
	return keys, nil
}

// Tag returns a person's tag for a record whose OccurredAt is the given time. The identifier is scheme:value,
// and the value's letter case does not matter. It uses the year's newest key, so a search for this tag alone
// misses the records from before a replacement: search with [TagKeys.Tags] or [TagKeys.TagsIn].
//
// An error wraps [ErrInvalidPerson] or [ErrNoTagKey], and never repeats the identifier.
func (k *TagKeys) Tag(identifier string, occurredAt time.Time) ([]byte, error) {
	identifier, err := personIdentifier(identifier)
	if err != nil {
		return nil, err
	}
	if occurredAt.IsZero() {
		return nil, fmt.Errorf("muniment: %w for the zero time: set the record's OccurredAt, and pass that", ErrNoTagKey)
	}
	year, err := k.year(occurredAt.UTC().Year())
	if err != nil {
		return nil, err
	}
	return k.tag(identifier, year, len(year.keys)-1)
}

// Tags returns a person's tag under every key, to search with: one for each element of [TagKeys.Years]. It
// fails if a key is missing, or if all are destroyed: a question without tags would match every record.
//
// The ledger refuses a [Question] with more than 64 tags. Divide a longer list among several questions.
func (k *TagKeys) Tags(identifier string) ([][]byte, error) {
	identifier, err := personIdentifier(identifier)
	if err != nil {
		return nil, err
	}
	tags, err := k.tags(identifier, k.years...)
	if err == nil && tags == nil {
		return nil, fmt.Errorf("muniment: %w in %s: all are destroyed, so no record can be found", ErrNoTagKey, k.dir)
	}
	return tags, err
}

// TagsIn returns a person's tag under each key of one year in UTC, oldest first, to search that year with.
// It fails if the year is not listed or is destroyed, or if one of its keys is missing.
func (k *TagKeys) TagsIn(identifier string, year int) ([][]byte, error) {
	identifier, err := personIdentifier(identifier)
	if err != nil {
		return nil, err
	}
	listed, err := k.year(year)
	if err != nil {
		return nil, err
	}
	return k.tags(identifier, listed)
}

// Years returns the year of each of [TagKeys.Tags]: the listed years that are not destroyed, ascending. A
// year whose key was replaced appears once for each of its keys, so that the two lists stay aligned.
func (k *TagKeys) Years() (years []int) {
	for _, year := range k.years {
		for range year.keys {
			years = append(years, year.number)
		}
	}
	return years
}

// year returns a year that has at least one listed key.
func (k *TagKeys) year(number int) (tagYear, error) {
	switch at := number - k.years[0].number; {
	case at < 0 || at >= len(k.years):
		return tagYear{}, k.noKey(number,
			"the year is not listed: add it with `muniment tag keys`, and load the keys again")
	case len(k.years[at].keys) == 0:
		return tagYear{}, k.noKey(number, "it is destroyed: leave that year's records without tags")
	default:
		return k.years[at], nil
	}
}

func (k *TagKeys) tags(identifier string, years ...tagYear) (tags [][]byte, _ error) {
	for _, year := range years {
		for position := range year.keys {
			tag, err := k.tag(identifier, year, position)
			if err != nil {
				return nil, err
			}
			tags = append(tags, tag)
		}
	}
	return tags, nil
}

func (k *TagKeys) tag(identifier string, year tagYear, position int) ([]byte, error) {
	if year.keys[position] == nil {
		return nil, k.noKey(year.number,
			year.file(position)+" is missing: copy it from the bureau's key directory or its backup")
	}
	return year.keys[position]("subject", identifier), nil
}

func (k *TagKeys) noKey(year int, why string) error {
	return fmt.Errorf("muniment: %w for %d in %s: %s", ErrNoTagKey, year, k.dir, why)
}

// file returns the name of a key's file, by the key's position from 0.
func (y tagYear) file(position int) string {
	if position == 0 {
		return fmt.Sprintf("%d.key", y.number)
	}
	return fmt.Sprintf("%d-%d.key", y.number, position+1)
}

func (o tagOwner) load(dir string) (*TagKeys, error) {
	lines, err := o.readIndex(dir)
	if err != nil {
		return nil, err
	}
	keys := &TagKeys{dir: dir}
	for i, line := range lines {
		match := tagYearLine.FindStringSubmatch(line)
		var year tagYear
		if match != nil {
			year.number, _ = strconv.Atoi(match[1]) // Four digits.
		}
		if year.number < 1970 || i > 0 && year.number != keys.years[i-1].number+1 {
			return nil, fmt.Errorf("line %d of index is not the next year with 1 to 8 checks: restore the file from a backup",
				tagHeaderLines+i+1)
		}
		if match[2] != "destroyed" {
			for position, check := range strings.Split(match[2], " ") {
				key, err := o.readKey(dir, year.file(position), check)
				if err != nil {
					return nil, err
				}
				year.keys = append(year.keys, key)
			}
		}
		keys.years = append(keys.years, year)
	}
	return keys, nil
}

// readIndex checks the header of the index, and returns the lines of its years.
func (o tagOwner) readIndex(dir string) ([]string, error) {
	text, err := readAtMost(filepath.Join(dir, "index"), tagIndexBytesMax+1)
	if err != nil {
		return nil, fmt.Errorf("%w: name a directory that `muniment tag keys` created", err)
	}
	if len(text) > tagIndexBytesMax {
		return nil, fmt.Errorf("index has more than %d bytes: restore the file from a backup", tagIndexBytesMax)
	}
	text, isEnded := strings.CutSuffix(text, "\n")
	lines := strings.Split(text, "\n")
	years := len(lines) - tagHeaderLines
	if !isEnded || lines[0] != "muniment/v1/tag-keys" || years < 1 || years > tagYearsMax {
		return nil, errors.New("index is not as `muniment tag keys` writes it: restore the file, with LF line ends")
	}
	for i, want := range []string{o.origin, "suite " + o.suite, fmt.Sprint("bureau ", o.bureau)} {
		if lines[i+1] != want {
			return nil, fmt.Errorf("index has %.255q instead of %q: use this bureau's keys for this ledger", lines[i+1], want)
		}
	}
	return lines[tagHeaderLines:], nil
}

// readKey returns nil for a missing file, because a writer needs only the newest key of the years
// that it writes.
func (o tagOwner) readKey(dir, name, check string) (tagKey, error) {
	text, err := readAtMost(filepath.Join(dir, name), 2*sha256.Size+2)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	if !tagKeyText.MatchString(text) {
		return nil, fmt.Errorf("%s is not one line of 64 lower-case hexadecimal digits: restore it from a backup", name)
	}
	key, _ := hex.DecodeString(strings.TrimSuffix(text, "\n")) // The pattern allows only digits.
	mac := o.mac(key)
	if hex.EncodeToString(mac("tag-key", "")) != check {
		return nil, fmt.Errorf("%s is not the key that index lists: restore it from a backup", name)
	}
	return mac, nil
}

func (o tagOwner) mac(key []byte) tagKey {
	hash := sha256.New
	if o.suite == "sm3" {
		hash = sm3.New
	}
	return func(label, identifier string) []byte {
		mac := hmac.New(hash, key)
		mac.Write([]byte("muniment/v1/" + label + "\x00" + o.origin + "\n" + identifier))
		return mac.Sum(nil)
	}
}

// readAtMost returns the start of a file. Both callers allow more than any valid file has, so they refuse a
// text that is cut off.
func readAtMost(path string, bytes int64) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, bytes))
	return string(text), err
}
