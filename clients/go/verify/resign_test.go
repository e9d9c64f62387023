package verify

import (
	"bufio"
	"bytes"
	"crypto/ed25519"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/transparency-dev/merkle/proof"
	"google.golang.org/protobuf/proto"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
)

// vectorKeys holds the private keys of the vectors' ledger by their public keys. See seed in
// crates/shared/core/tests/evidence/fixture.rs.
var vectorKeys = func() map[Hash]ed25519.PrivateKey {
	seeds := [][]byte{bytes.Repeat([]byte{0x77}, ed25519.SeedSize)} // A client's.
	for bureau := range byte(32) {
		for role := range byte(3) {
			seeds = append(seeds, append([]byte{0, 0, 0, bureau + 1}, bytes.Repeat([]byte{role + 1}, 28)...))
		}
	}
	keys := map[Hash]ed25519.PrivateKey{}
	for _, seed := range seeds {
		key := ed25519.NewKeyFromSeed(seed)
		keys[Hash(key.Public().(ed25519.PublicKey))] = key
	}
	return keys
}()

// A resigner plays members that sign anything. It renews the digests and signatures of a changed file, so that
// a verifier reaches the checks behind them. It leaves alone what it cannot parse or has no key for.
type resigner struct{ *Trust }

func (r resigner) receipt(text []byte) []byte {
	parts, err := parseReceipt(string(text))
	if err != nil {
		return text
	}
	extra, c, tree := parts.extra, parts.checkpoint, r.suite.Ledger
	r.admission(extra.Admission, r.leaf(extra.Stub, extra.GetOpen(), extra.GetWithheld()))
	if binding := extra.Binding; binding != nil {
		r.admission(binding.Admission, r.leaf(binding.Stub, binding.Record, nil))
		// In the vectors, the two leaves are siblings.
		if len(binding.Path) > 0 && len(parts.path) > 0 {
			binding.Path[0], parts.path[0] = tree.HashLeaf(extra.Stub), tree.HashLeaf(binding.Stub)
		}
	}
	if root, err := proof.RootFromInclusionProof(tree, parts.index, c.Size, tree.HashLeaf(extra.Stub), parts.path); err == nil {
		c.Root = Hash(root)
	}
	note := r.checkpoint(c, extra.Handovers)
	title, _, _ := strings.Cut(string(text), "\n")
	// Go writes a oneof last, so the canonical form takes two parts.
	first := &munimentv1.ReceiptExtra{Stub: extra.Stub, Content: extra.Content}
	extra.Stub, extra.Content = nil, nil
	text = fmt.Appendf(nil, "%s\nextra %s\nindex %d\n", title, encodeMessages(first, extra), parts.index)
	for _, hash := range parts.path {
		text = append(base64.StdEncoding.AppendEncode(text, hash), '\n')
	}
	return slices.Concat(text, []byte("\n"), note)
}

// answer keeps the root, because the inclusion of a page's records is checked last.
func (r resigner) answer(text []byte) []byte {
	lines := answerLines{scanner: bufio.NewScanner(bytes.NewReader(text))}
	head, err := lines.head()
	if err != nil {
		return text
	}
	c, err := parseCheckpoint(string(head.Checkpoint))
	if err != nil {
		return text
	}
	head.Checkpoint = r.checkpoint(c, head.Handovers)
	encoded, _ := proto.Marshal(head.Question)
	question := r.suite.Digest("question", encoded)
	text = fmt.Appendf(nil, "muniment/answer@v1\nhead %s\n", encodeMessages(head))
	for page := new(munimentv1.AnswerPage); lines.message("page", page) == nil; {
		r.page(page, question)
		text = fmt.Appendf(text, "page %s\n", encodeMessages(page))
	}
	return text
}

func (r resigner) page(page *munimentv1.AnswerPage, question Hash) {
	s, err := checkPageForm(page)
	if err != nil {
		return
	}
	var indexes []byte
	for _, record := range page.Records {
		r.leaf(record.Stub, record.GetOpen(), record.GetWithheld())
		indexes = binary.BigEndian.AppendUint64(indexes, record.LeafIndex)
	}
	leaves := r.suite.Digest("leaves", indexes)
	copy(s[73:], question[:])
	binary.BigEndian.PutUint64(s[121:], uint64(len(page.Records)))
	copy(s[129:], leaves[:])
	for _, signature := range page.Signatures {
		for _, member := range r.epochs[0].members {
			if member.bureau == signature.Bureau {
				sign(signature.Signature, member.admissionKey, s.signingInput(r.origin))
			}
		}
	}
}

// leaf renews the content digest in a stub, and returns the record digest.
func (r resigner) leaf(rawStub []byte, open *munimentv1.OpenRecord, withheld *munimentv1.WithheldRecord) Hash {
	var digest, terms Hash
	if s := (*stub)(rawStub); open == nil {
		digest, terms = Hash(withheld.RecordDigest), Hash(withheld.TermsDigest)
	} else if record, err := r.checkRecord(s, open); err == nil {
		digest, terms = r.suite.Digest("record", open.Blind, open.Record), termsDigest(r.suite, s, open.Blind, record)
	}
	content := r.suite.Digest("content", digest[:], terms[:])
	copy(rawStub[32:], content[:])
	return digest
}

func (r resigner) admission(admission *munimentv1.AdmissionProof, record Hash) {
	statement, tree := admission.GetStatement(), r.suite.Admission
	if len(statement) != statementBytes {
		return
	}
	position, records := uint64(admission.Position), uint64(binary.BigEndian.Uint32(statement[9:]))
	root, _ := proof.RootFromInclusionProof(tree, position, records, tree.HashLeaf(record[:]), admission.Path)
	copy(statement[45:77], root)
	message := slices.Concat([]byte("muniment/v1/admission\x00"+r.origin+"\n"), statement[:109])
	sign(statement[109:], Hash(statement[77:]), message)
}

// checkpoint renews the handovers to a checkpoint, and returns its own new note.
func (r resigner) checkpoint(c *Checkpoint, handovers []*munimentv1.Handover) []byte {
	signers := r.epochs[0].members
	for _, h := range handovers {
		if list, err := parseMemberList(string(h.Members), r.suite); err == nil {
			signers = slices.Concat(signers, list.members)
		}
		if own, err := parseCheckpoint(string(h.Checkpoint)); err == nil {
			own.membersDigest = r.suite.Sum(h.Members)
			if h.Checkpoint = resignedNote(own, signers); own.Epoch == c.Epoch {
				c.membersDigest = own.membersDigest
			}
		}
	}
	return resignedNote(c, signers)
}

func resignedNote(c *Checkpoint, signers []member) []byte {
	encode, lines := base64.StdEncoding.EncodeToString, splitLines(c.body)
	lines[2], lines[len(lines)-1] = encode(c.Root[:]), fmt.Sprintf("members %d %s", c.Epoch, encode(c.membersDigest[:]))
	body := strings.Join(lines, "\n") + "\n"
	note := []byte(body + "\n")
	for _, line := range c.signatures {
		for _, member := range signers {
			for _, key := range member.keys {
				if key.signer == line.signer {
					signLine(line.value, key, body)
				}
			}
		}
		note = fmt.Appendf(note, "\u2014 %s %s\n", line.name, encode(append([]byte(line.id), line.value...)))
	}
	return note
}

func signLine(value []byte, key verifierKey, body string) {
	if key.keyType == logKey {
		sign(value, Hash(key.public), []byte(body))
	} else if len(value) >= 8 {
		title := map[string]string{c2spKey: "cosignature/v1", munimentKey: "muniment-cosignature/v1"}[key.keyType]
		sign(value[8:], Hash(key.public), fmt.Appendf(nil, "%s\ntime %d\n%s", title, binary.BigEndian.Uint64(value), body))
	}
}

// sign overwrites a signature, if the key is one of the vectors'.
func sign(signature []byte, public Hash, message []byte) {
	if key, ok := vectorKeys[public]; ok {
		copy(signature, ed25519.Sign(key, message))
	}
}

// encodeMessages returns the base64 of the messages' concatenation.
func encodeMessages(messages ...proto.Message) string {
	var data []byte
	for _, message := range messages {
		data, _ = proto.MarshalOptions{}.MarshalAppend(data, message) // They were decoded, so they are valid.
	}
	return base64.StdEncoding.EncodeToString(data)
}
