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
	tagYearLine = regexp.MustCompile(`^([1-9][0-9]{3}) ([0-9a-f]{64}|destroyed)$`)
	tagKeyText  = regexp.MustCompile(`^[0-9a-f]{64}\n?$`)
)

// TagKeys computes the tags that stand for persons in one bureau's records. It holds the keys, one for each
// year, that `muniment tag keys` had created when it was loaded. It is safe for concurrent use.
//
// docs/reference/data-format.md specifies tags and their directory, in the section "Subject tags".
type TagKeys struct {
	dir   string
	years []tagYear // Consecutive, and never empty.
}

type tagYear struct {
	number      int
	isDestroyed bool
	// mac is nil without the key. As a closure, it keeps the key out of anything that prints a struct.
	mac func(label, identifier string) []byte
}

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
// and the value's letter case does not matter.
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
	return k.tag(identifier, occurredAt.UTC().Year())
}

// Tags returns a person's tag for each of [TagKeys.Years], to search with. It fails if a key is missing, or
// if all are destroyed: a question without tags would match every record.
func (k *TagKeys) Tags(identifier string) ([][]byte, error) {
	identifier, err := personIdentifier(identifier)
	if err != nil {
		return nil, err
	}
	var tags [][]byte
	for _, year := range k.Years() {
		tag, err := k.tag(identifier, year)
		if err != nil {
			return nil, err
		}
		tags = append(tags, tag)
	}
	if tags == nil {
		return nil, fmt.Errorf("muniment: %w in %s: all are destroyed, so no record can be found", ErrNoTagKey, k.dir)
	}
	return tags, nil
}

// Years returns the listed years whose keys are not destroyed, ascending.
func (k *TagKeys) Years() (years []int) {
	for _, year := range k.years {
		if !year.isDestroyed {
			years = append(years, year.number)
		}
	}
	return years
}

func (k *TagKeys) tag(identifier string, year int) ([]byte, error) {
	var why string
	switch at := year - k.years[0].number; {
	case at < 0 || at >= len(k.years):
		why = "the year is not listed: add it with `muniment tag keys`, and load the keys again"
	case k.years[at].isDestroyed:
		why = "it is destroyed: leave that year's records without tags"
	case k.years[at].mac == nil:
		why = fmt.Sprintf("%d.key is missing: copy it from the bureau's key directory or its backup", year)
	default:
		return k.years[at].mac("subject", identifier), nil
	}
	return nil, fmt.Errorf("muniment: %w for %d in %s: %s", ErrNoTagKey, year, k.dir, why)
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
			year.isDestroyed = match[2] == "destroyed"
		}
		if year.number < 1970 || i > 0 && year.number != keys.years[i-1].number+1 {
			return nil, fmt.Errorf("line %d of index is not the next year with its check: restore the file from a backup",
				tagHeaderLines+i+1)
		}
		if !year.isDestroyed {
			if year.mac, err = o.readKey(dir, match[1]+".key", match[2]); err != nil {
				return nil, err
			}
		}
		keys.years = append(keys.years, year)
	}
	return keys, nil
}

// readIndex checks the header of the index, and returns the lines of its years.
func (o tagOwner) readIndex(dir string) ([]string, error) {
	text, err := readAtMost(filepath.Join(dir, "index"), tagIndexBytesMax)
	if err != nil {
		return nil, fmt.Errorf("%w: name a directory that `muniment tag keys` created", err)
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

// readKey returns nil for a missing file, because a writer needs only the years that it writes.
func (o tagOwner) readKey(dir, name, check string) (func(label, identifier string) []byte, error) {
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

func (o tagOwner) mac(key []byte) func(label, identifier string) []byte {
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
