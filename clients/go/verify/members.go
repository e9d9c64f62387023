package verify

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"

	"muniment.example/muniment/internal/suite"
)

const (
	membersTitle = "muniment/v1/members"
	maxMembers   = 32
)

var (
	epochLine  = regexp.MustCompile(`^epoch (\S+) from (\S+) q (\S+) f (\S+)$`)
	memberLine = regexp.MustCompile(`^(\S+) ([a-z0-9.-]{1,64}) (\S+) (\S+) (\S+) (\S+)$`)
)

// A memberList holds the voters of one epoch.
type memberList struct {
	origin         string
	epoch, from    uint64
	quorum, faults int
	digest         Hash
	members        []member
	// last is the epoch's last checkpoint, if the trust file has it. Only Size and Root are set.
	last *Checkpoint
}

type member struct {
	bureau       uint32
	admissionKey Hash
	// keys holds the cosigning key and, in sha256 ledgers, the log key.
	keys []verifierKey
}

func parseMemberList(text string, hashes *suite.Suite) (*memberList, error) {
	if err := checkText("member list", text, maxReceiptBytes); err != nil {
		return nil, err
	}
	lines := splitLines(text)
	switch title := lines[0]; {
	case !strings.HasPrefix(title, "muniment/") || !strings.HasSuffix(title, "/members"):
		return nil, malformed("the member list does not begin with %q", membersTitle)
	case title != membersTitle:
		return nil, undecidable("the member list has the later format %.80q", title)
	case len(lines) > 3+maxMembers:
		return nil, undecidable("the member list has more than %d members", maxMembers)
	case len(lines) < 4 || !isName(lines[1], maxOriginBytes):
		return nil, malformed("the member list has no valid origin, or no members")
	}
	list := &memberList{origin: lines[1], digest: hashes.Sum([]byte(text))}
	if err := list.parseEpoch(lines[2], uint64(len(lines)-3)); err != nil {
		return nil, err
	}
	seen := map[string]bool{}
	for _, line := range lines[3:] {
		if err := list.parseMember(line, hashes, seen); err != nil {
			return nil, err
		}
	}
	return list, nil
}

func (l *memberList) parseEpoch(line string, count uint64) error {
	words := epochLine.FindStringSubmatch(line)
	if words == nil {
		return malformed("%.80q does not describe an epoch", line)
	}
	var numbers [4]uint64
	for i, word := range words[1:] {
		var ok bool
		if numbers[i], ok = parseDecimal(word); !ok {
			return malformed("%.80q is not a decimal number", word)
		}
	}
	epoch, from, quorum, faults := numbers[0], numbers[1], numbers[2], numbers[3]
	if (epoch == 0) != (from == 0) || from > suite.MaxTreeSize {
		return malformed("epoch %d cannot begin at size %d", epoch, from)
	}
	if faults != (count-1)/3 || quorum < (count+faults+2)/2 || quorum > count {
		return malformed("q %d and f %d do not fit %d members", quorum, faults, count)
	}
	l.epoch, l.from, l.quorum, l.faults = epoch, from, int(quorum), int(faults)
	return nil
}

// parseMember appends a member. The values that must be distinct within a list are collected in seen.
func (l *memberList) parseMember(line string, hashes *suite.Suite, seen map[string]bool) error {
	words := memberLine.FindStringSubmatch(line)
	if words == nil {
		return malformed("%.80q does not describe a member", line)
	}
	code := words[2]
	bureau, isBureau := parseDecimal(words[1])
	node, isNode := parseDecimal(words[3])
	if !isBureau || !isNode || bureau == 0 || bureau > math.MaxUint32 || node == 0 {
		return malformed("member %s has an invalid bureau number or node ID", code)
	}
	if len(l.members) > 0 && l.members[len(l.members)-1].bureau >= uint32(bureau) {
		return malformed("bureau numbers do not ascend at member %s", code)
	}
	admissionKey, ok := parseHash(words[5])
	if !ok || !isAcceptableKey(admissionKey[:]) {
		return malformed("member %s has an invalid admission key", code)
	}
	keys, err := l.parseKeys(code, words[4], words[6], hashes)
	if err != nil {
		return err
	}
	distinct := []string{"code " + code, "node ID " + words[3], "admission key " + words[5]}
	for _, key := range keys {
		distinct = append(distinct,
			fmt.Sprintf("key %x%x", key.keyType, key.public), fmt.Sprintf("key ID %s+%x", key.name, key.id))
	}
	for _, value := range distinct {
		if seen[value] {
			return malformed("two members have the %s", value)
		}
		seen[value] = true
	}
	l.members = append(l.members, member{uint32(bureau), admissionKey, keys})
	return nil
}

func (l *memberList) parseKeys(code, cosigning, log string, hashes *suite.Suite) ([]verifierKey, error) {
	name := l.origin + "/" + code
	if hashes.Name != c2spSuite {
		if log != "-" {
			return nil, malformed("member %s has a log key, which only sha256 ledgers have", code)
		}
		key, err := parseVerifierKey(cosigning, name, munimentKey)
		return []verifierKey{key}, err
	}
	first, err := parseVerifierKey(cosigning, name, c2spKey)
	if err != nil {
		return nil, err
	}
	second, err := parseVerifierKey(log, l.origin, logKey)
	return []verifierKey{first, second}, err
}

// bureauOf returns the bureau whose node has this admission key, or 0.
func (l *memberList) bureauOf(admissionKey Hash) uint32 {
	for _, member := range l.members {
		if member.admissionKey == admissionKey {
			return member.bureau
		}
	}
	return 0
}

func (l *memberList) hasBureau(bureau uint32) bool {
	return slices.ContainsFunc(l.members, func(m member) bool { return m.bureau == bureau })
}
