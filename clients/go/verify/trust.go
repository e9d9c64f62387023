package verify

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"unicode/utf8"

	"muniment.example/muniment/internal/suite"
)

const (
	trustFormat   = "muniment/v1/trust"
	maxTrustBytes = 16 << 20
	// c2spSuite is the suite whose notes and proofs follow the C2SP specifications.
	c2spSuite = "sha256"
)

// Trust holds the keys of one ledger's members. It is immutable and safe for concurrent use.
type Trust struct {
	origin   string
	suite    *suite.Suite
	ledgerID Hash
	epochs   epochs
	// fileEpoch is the newest epoch that was parsed. Handovers do not raise it.
	fileEpoch uint64
	// signatures is nil unless the trust is from Caching.
	signatures *signatureCache
}

// Origin returns the ledger's name.
func (t *Trust) Origin() string { return t.origin }

// Suite returns the name of the ledger's hash suite: "blake3", "sha256" or "sm3".
func (t *Trust) Suite() string { return t.suite.Name }

// LedgerID returns the digest of the ledger's founding file.
func (t *Trust) LedgerID() Hash { return t.ledgerID }

// LoadTrust reads a trust file. Obtain that file from a source that you trust, not together with a receipt.
func LoadTrust(path string) (*Trust, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("trust file: %w", err)
	}
	defer file.Close()
	data, err := io.ReadAll(io.LimitReader(file, maxTrustBytes+1))
	if err != nil {
		return nil, fmt.Errorf("trust file: %w", err)
	}
	trust, err := ParseTrust(data)
	if err != nil {
		return nil, fmt.Errorf("trust file %s: %w", path, err)
	}
	return trust, nil
}

// ParseTrust parses the content of a trust file. An error is an [*Error].
func ParseTrust(data []byte) (*Trust, error) {
	trust, err := parseTrust(data)
	return trust, at(StepTrust, err)
}

func parseTrust(data []byte) (*Trust, error) {
	if err := checkTrustFormat(data); err != nil {
		return nil, err
	}
	var (
		trust                       Trust
		format, suiteName, ledgerID string
		recomputed                  []string
		lists                       []json.RawMessage
	)
	err := decodeObject(data, map[string]any{
		"format": &format, "origin": &trust.origin, "suite": &suiteName, "ledger_id": &ledgerID,
		"bureaus_recomputed": &recomputed, "epochs": &lists,
	})
	if err != nil {
		return nil, err
	}
	trust.suite = suite.ByName(suiteName)
	id, _ := hex.DecodeString(ledgerID) // Checked by encoding it again.
	copy(trust.ledgerID[:], id)
	switch {
	case trust.ledgerID.String() != ledgerID:
		return nil, malformed("ledger_id is not 64 lower-case hexadecimal digits")
	case !isName(trust.origin, maxOriginBytes):
		return nil, malformed("%.80q is not a valid origin", trust.origin)
	case !slices.Equal(recomputed, []string{"root", "members"}):
		return nil, malformed(`bureaus_recomputed is not ["root", "members"]`)
	}
	for _, raw := range lists {
		if err := trust.addEpoch(raw); err != nil {
			return nil, err
		}
	}
	if len(trust.epochs) == 0 || trust.epochs.newest().last != nil {
		return nil, malformed("there is no epoch, or the newest one has a last checkpoint")
	}

	trust.fileEpoch = trust.NewestEpoch()
	return &trust, nil
}

// checkTrustFormat detects another format, which takes precedence over any other fault of a JSON file.
func checkTrustFormat(data []byte) error {
	if len(data) > maxTrustBytes || !utf8.Valid(data) || bytes.HasPrefix(data, []byte("\uFEFF")) {
		return malformed("the file is not UTF-8 without a byte order mark, or exceeds 16 MiB")
	}
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(data, &fields); err != nil {
		return malformed("the file is not a JSON object: %v", err)
	}
	var format, name *string
	if json.Unmarshal(fields["format"], &format) == nil && format != nil && *format != trustFormat {
		return undecidable("the format %.80q is unknown", *format)
	}
	if json.Unmarshal(fields["suite"], &name) == nil && name != nil && suite.ByName(*name) == nil {
		return undecidable("the suite %.80q is unknown", *name)
	}
	var recomputed []string
	if json.Unmarshal(fields["bureaus_recomputed"], &recomputed) == nil &&
		slices.Equal(recomputed, []string{"root", "index", "members"}) {
		return undecidable("the file has the earlier format 8001")
	}
	// What has another type stays empty here, and is refused later.
	var lists []json.RawMessage
	_ = json.Unmarshal(fields["epochs"], &lists)
	for _, list := range lists {
		var epoch map[string]json.RawMessage
		var members []json.RawMessage
		if json.Unmarshal(list, &epoch) == nil && json.Unmarshal(epoch["members"], &members) == nil &&
			len(members) > maxMembers {
			return undecidable("an epoch has more than %d members", maxMembers)
		}
	}
	return nil
}

// addEpoch rebuilds the text of an epoch's member list, which defines its digest, and parses that.
func (t *Trust) addEpoch(raw json.RawMessage) error {
	var (
		epoch, from, quorum, faults uint64
		members                     []json.RawMessage
		last                        *json.RawMessage
	)
	err := decodeObject(raw, map[string]any{
		"epoch": &epoch, "from": &from, "q": &quorum, "f": &faults, "members": &members, "last": &last,
	}, "last")
	if err != nil {
		return err
	}
	text := fmt.Appendf(nil, "%s\n%s\nepoch %d from %d q %d f %d\n",
		membersTitle, t.origin, epoch, from, quorum, faults)
	for _, member := range members {
		line, err := t.memberLine(member)
		if err != nil {
			return err
		}
		text = append(text, line+"\n"...)
	}
	list, err := parseMemberList(string(text), t.suite)
	if err != nil {
		return err
	}
	if last != nil {
		if list.last, err = parseLast(*last, from); err != nil {
			return err
		}
	}
	if len(t.epochs) > 0 {
		old := t.epochs.newest()
		if epoch != old.epoch+1 || from <= old.from || old.last != nil && from <= old.last.Size {
			return malformed("epoch %d does not follow epoch %d", epoch, old.epoch)
		}
	}
	t.epochs = append(t.epochs, list)
	return nil
}

func (t *Trust) memberLine(raw json.RawMessage) (string, error) {
	var bureau, node uint64
	var code, cosigning, admission string
	log := "-"
	fields := map[string]any{
		"bureau": &bureau, "code": &code, "node_id": &node, "cosigning_key": &cosigning, "admission_key": &admission,
	}
	if t.suite.Name == c2spSuite {
		fields["log_key"] = &log
	}
	if err := decodeObject(raw, fields); err != nil {
		return "", err
	}
	line := fmt.Sprintf("%d %s %d %s %s %s", bureau, code, node, cosigning, admission, log)
	if strings.Contains(line, "\n") {
		return "", malformed("a value of bureau %d contains a line feed", bureau)
	}
	return line, nil
}

func parseLast(raw json.RawMessage, from uint64) (*Checkpoint, error) {
	var size uint64
	var encoded string
	if err := decodeObject(raw, map[string]any{"size": &size, "root": &encoded}); err != nil {
		return nil, err
	}
	root, ok := parseHash(encoded)
	if !ok || size < from {
		return nil, malformed("the last checkpoint of size %d has an invalid root or precedes its epoch", size)
	}
	return &Checkpoint{Size: size, Root: root}, nil
}

// decodeObject decodes a JSON object that has exactly these fields, each once; an optional field may be
// absent or null. Decoding into a struct would accept repeated fields and names in another case.
func decodeObject(data []byte, fields map[string]any, optional ...string) error {
	decoder := json.NewDecoder(bytes.NewReader(data))
	if token, _ := decoder.Token(); token != json.Delim('{') {
		return malformed("%.40q is not a JSON object", data)
	}
	for decoder.More() {
		token, _ := decoder.Token() // The whole file is known to be valid JSON.
		name, _ := token.(string)
		target, ok := fields[name]
		if !ok {
			return malformed("the field %.80q is unknown or repeated", name)
		}
		delete(fields, name)
		var value json.RawMessage
		if decoder.Decode(&value) != nil || json.Unmarshal(value, target) != nil ||
			string(value) == "null" && !slices.Contains(optional, name) {
			return malformed("the field %q has the invalid value %.40s", name, value)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if !slices.Contains(optional, name) {
			return malformed("the field %q is missing", name)
		}
	}
	return nil
}
