package verify

// Each target gives its input to this verifier and to the Rust one. They must report the same outcome and step,
// or prove the same facts. `go test` runs only the seeds. To fuzz one target:
//
//	go test ./verify -run '^$' -fuzz FuzzReceipt -fuzztime 5m -fuzzminimizetime 0x
//
// Without the last option, Go spends most of the time shrinking inputs.

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/internal/testenv"
)

// A sample is a trust file with files of its ledger, valid or not.
type sample struct {
	trustFile []byte
	files     [][]byte
}

// A judge verifies a file. It returns the reply that it expects from the oracle, and for a valid file its claim:
// the part that nobody can change without the members' keys.
type judge func(t testing.TB, trust *Trust, file []byte) (reply, claim string)

func judgeReceipt(t testing.TB, trust *Trust, file []byte) (reply, claim string) {
	r, err := trust.VerifyReceipt(file)
	if err != nil {
		return describeFailure(t, err), ""
	}
	return describeReceipt(r), fmt.Sprintln(r.Checkpoint.body, r.Index, r.stub, r.Digest, r.SignedByClient)
}

func judgeAnswer(t testing.TB, trust *Trust, file []byte) (reply, claim string) {
	var leaves []*Leaf
	a, err := trust.VerifyAnswer(bytes.NewReader(file), func(leaf *Leaf) {
		leaves, claim = append(leaves, leaf), fmt.Sprintln(claim, leaf.Index, leaf.stub, leaf.Digest)
	})
	if err != nil {
		return describeFailure(t, err), ""
	}
	return describeAnswer(a, leaves), fmt.Sprintln(claim, a.Checkpoint.body, encodeMessages(a.Question))
}

func FuzzReceipt(f *testing.F) {
	samples := slices.Concat(receiptSamples(f),
		releasedSamples(f, "fb80b9a", "open.txt", "withheld.txt"),
		releasedSamples(f, "023e893e", "open.txt", "withheld.txt"))
	fuzzEvidence(f, "receipt", samples, judgeReceipt, resigner.receipt)
}

func FuzzAnswer(f *testing.F) {
	var samples []sample
	for _, c := range answerCases(f) {
		if len(samples) == 0 || string(samples[len(samples)-1].trustFile) != c.trustFile {
			samples = append(samples, sample{trustFile: []byte(c.trustFile)})
		}
		last := &samples[len(samples)-1]
		last.files = append(last.files, []byte(c.text))
	}
	fuzzEvidence(f, "answer", append(samples, releasedSamples(f, "023e893e", "answer.txt")...), judgeAnswer, resigner.answer)
}

// fuzzEvidence fuzzes receipts or saved answers. An input is one byte and then an unpacked file. That byte
// selects the sample, and whether the file is signed again. As an argument of its own, it would get as many
// mutations as the file.
func fuzzEvidence(f *testing.F, kind string, samples []sample, judge judge, resign func(resigner, []byte) []byte) {
	const resignBit = 0x80
	rust, authentic := startOracle(f), map[string]bool{}
	var trusts []*Trust
	for i, s := range samples {
		trust := mustParseTrust(f, s.trustFile)
		trusts = append(trusts, trust)
		_, canSign := vectorKeys[trust.epochs[0].members[0].admissionKey]
		for _, file := range s.files {
			_, claim := judge(f, trust, file)
			authentic[claim] = true
			addUnpacked(f, []byte{byte(i)}, unpackText(file), file)
			if canSign {
				addUnpacked(f, []byte{byte(i) | resignBit}, unpackText(file), file)
			}
		}
	}
	f.Fuzz(func(t *testing.T, input []byte) {
		if len(input) == 0 {
			return
		}
		i, isResigned, file := int(input[0]&^resignBit)%len(samples), input[0]&resignBit != 0, pack(input[1:])
		if isResigned {
			file = resign(resigner{trusts[i]}, file)
		}
		reply, claim := judge(t, trusts[i], file)
		rust.agrees(t, kind, samples[i].trustFile, file, reply)
		if claim != "" && !isResigned && !authentic[claim] {
			t.Fatalf("a forgery was accepted:\n%s", file)
		}
	})
}

// Without this, the fuzzers could stop at the first length, digest or signature, and still pass.
func TestAChangeToAnUnpackedFileReachesTheLastStepOnceItIsSignedAgain(t *testing.T) {
	changed := func(file []byte, from, to string) []byte {
		return pack(bytes.ReplaceAll(unpackText(file), []byte(from), []byte(to)))
	}
	for _, s := range receiptSamples(t) {
		trust := mustParseTrust(t, s.trustFile)
		for _, file := range s.files {
			if original, err := trust.VerifyReceipt(file); err != nil || original.Record == nil {
				continue
			}
			file = changed(changed(file, "exchange-gateway", "portal"), "\n3 wuhu 3 ", "\n3 wuhu 300 ")
			if _, err := trust.VerifyReceipt(file); outcomeOf(t, err).Step != StepContent {
				t.Errorf("got %v for a changed receipt", err)
			}
			if _, err := trust.VerifyReceipt(resigner{trust}.receipt(file)); err != nil {
				t.Errorf("got %v for a receipt that was signed again", err)
			}
		}
	}
	c := answerCases(t)[0]
	file := resigner{c.trust}.answer(changed([]byte(c.text), "exchange-1", "another"))
	if _, err := c.verify(string(file)); outcomeOf(t, err).Step != StepInclusion {
		t.Errorf("got %v for an answer that was signed again", err)
	}
}

// addUnpacked adds a seed, after checking that it stands for the file.
func addUnpacked(f *testing.F, prefix, unpacked, file []byte) {
	if !bytes.Equal(pack(unpacked), file) {
		f.Fatalf("unpacking changed %q", file)
	}
	f.Add(slices.Concat(prefix, unpacked))
}

// receiptSamples returns each suite's vectors. The receipts that verify come first.
func receiptSamples(t testing.TB) (samples []sample) {
	bySuite := testenv.Vectors[map[string]receiptVectors](t, "receipt")
	for _, name := range testenv.Suites {
		vectors, original := bySuite[name], ""
		s := sample{trustFile: vectors.Trust}
		for _, c := range vectors.Verified {
			if s.files = append(s.files, []byte(c.Text)); c.Name == vectors.TamperedOf {
				original = c.Text
			}
		}
		for _, c := range vectors.Tampered {
			s.files = append(s.files, c.apply(original))
		}
		samples = append(samples, s)
	}
	return samples
}

// releasedSamples returns files that a release wrote, for each suite.
func releasedSamples(t testing.TB, release string, names ...string) (samples []sample) {
	for _, suite := range testenv.Suites {
		dir := "tests/compat/releases/" + release + "/receipts/" + suite + "/"
		s := sample{trustFile: testenv.RepositoryFile(t, dir+"trust.json")}
		for _, name := range names {
			s.files = append(s.files, testenv.RepositoryFile(t, dir+name))
		}
		samples = append(samples, s)
	}
	return samples
}

func FuzzTrust(f *testing.F) {
	vectors := testenv.Vectors[trustVectors](f, "trust")
	for _, c := range vectors.Changed {
		f.Add(c.apply(vectors.Text))
	}
	for _, s := range releasedSamples(f, "fb80b9a") {
		f.Add(s.trustFile)
	}
	f.Add([]byte("{\"format\": \"later\", \"more\": \"\xff\"}")) // A vector cannot have invalid UTF-8.
	f.Add(testenv.RepositoryFile(f, "tests/compat/format-8001/trust.json"))
	for _, file := range trustFilesWithLaterEpochs(f) {
		f.Add(file)
	}
	f.Fuzz(trustComparison(f))
}

// trustComparison returns a test that compares the verifiers on a trust file and, if that is valid, on the
// receipts of the vectors under it.
func trustComparison(t testing.TB) func(*testing.T, []byte) {
	rust, receipts := startOracle(t), testenv.Vectors[map[string]receiptVectors](t, "receipt")
	return func(t *testing.T, file []byte) {
		trust, err := ParseTrust(file)
		if err != nil {
			rust.agrees(t, "trust", file, nil, describeFailure(t, err))
			return
		}
		rust.agrees(t, "trust", file, nil, describeTrust(trust))
		for _, c := range receipts[trust.Suite()].Verified {
			reply, _ := judgeReceipt(t, trust, []byte(c.Text))
			rust.agrees(t, "receipt", file, []byte(c.Text), reply)
		}
	}
}

// trustFilesWithLaterEpochs returns two files for each suite's vectors: one with the epochs before and after the
// handover, and one with only the second.
func trustFilesWithLaterEpochs(t testing.TB) (files [][]byte) {
	type object = map[string]any
	for _, s := range receiptSamples(t) {
		var file object
		receipt, err := mustParseTrust(t, s.trustFile).VerifyReceipt(s.files[0])
		if err != nil || json.Unmarshal(s.trustFile, &file) != nil {
			t.Fatal("the first vector is not valid: ", err)
		}
		first := file["epochs"].([]any)[0].(object)
		second := object{"epoch": 1, "from": 8, "q": 2, "f": 0, "members": first["members"].([]any)[:3]}
		first["last"] = object{"size": receipt.Checkpoint.Size, "root": receipt.Checkpoint.Root[:]}
		for _, epochs := range [][]object{{first, second}, {second}} {
			file["epochs"] = epochs
			data, _ := json.Marshal(file) // It has only strings and numbers.
			files = append(files, data)
		}
	}
	return files
}

// A fuzzer that changes bytes rarely turns one JSON value into another.
func TestATrustFileWithAnyValueReplacedHasRustsOutcome(t *testing.T) {
	compare, files := trustComparison(t), trustFilesWithLaterEpochs(t)
	values := strings.Fields(`null true "" "-" "\n" "\ud800" "\u0000" [] {} 0 1 9 -0 -1 1.0 1e0 1e999 4294967296
		4611686018427387904 4611686018427387905 18446744073709551615 18446744073709551616 [$0] {$0:null} $0,$0`)
	token := regexp.MustCompile(`"[^"]*"|\d+`)
	for _, file := range [][]byte{files[0], files[2]} { // Both epochs, without and with log keys.
		for _, at := range token.FindAllIndex(file, -1) {
			for _, value := range values {
				inserted := strings.ReplaceAll(value, "$0", string(file[at[0]:at[1]]))
				compare(t, edit{At: at[0], Removed: at[1] - at[0], Inserted: inserted}.apply(string(file)))
			}
		}
	}
}

// FuzzRecord covers the records of every kind, which signatures would make slow to reach through receipts. An
// input is the rules version, the verdict, and then an unpacked record. Its stub is made to fit.
func FuzzRecord(f *testing.F) {
	const prefixBytes = 1 + 8
	type vectors []struct{ Record testenv.Hex }
	records := testenv.Vectors[struct{ Records, Refused vectors }](f, "record")
	judged := testenv.Vectors[struct{ Cases vectors }](f, "judged")
	for i, c := range slices.Concat(records.Records, records.Refused, judged.Cases) {
		prefix := make([]byte, prefixBytes)
		prefix[0] = byte(1 + i%newestRules)
		addUnpacked(f, prefix, unpackMessage(c.Record, recordSchema), c.Record)
	}
	trustFile := []byte(testenv.Vectors[trustVectors](f, "trust").Text)
	ledgerID := mustParseTrust(f, trustFile).LedgerID().String()
	trustFile = bytes.Replace(trustFile, []byte(ledgerID), bytes.Repeat([]byte("07"), 32), 1) // That of the records.
	rust, trust := startOracle(f), mustParseTrust(f, trustFile)
	f.Fuzz(func(t *testing.T, input []byte) {
		if len(input) < prefixBytes {
			return
		}
		open := &munimentv1.OpenRecord{Blind: make([]byte, blindBytes), Record: pack(input[prefixBytes:])}
		s := stubFor(open.Record)
		s[2] = input[0]
		copy(s[16:], input[1:prefixBytes])
		resigner{trust}.leaf(s[:], open, nil)
		var reply string
		if leaf, err := trust.checkLeaf(0, s[:], open, nil); err != nil {
			reply = describeFailure(t, err)
		} else {
			reply = "0 " + describeLeaf(leaf)
		}
		rust.agrees(t, "leaf", trustFile, slices.Concat(s[:], open.Blind, open.Record), reply)
	})
}

// stubFor returns a stub that agrees with as much of a record as can be decoded.
func stubFor(data []byte) *stub {
	var record munimentv1.Record
	_ = proto.Unmarshal(data, &record)
	s := &stub{1, byte(munimentv1.Kind_KIND_ACCESS_EXECUTED)}
	if body := record.ProtoReflect().WhichOneof(bodies); body != nil {
		s[1] = byte(body.Number())
	}
	from, until := record.OccurredAt.GetFromMs(), record.OccurredAt.GetUntilMs()
	for bit, isSet := range map[byte]bool{
		historicBit: record.Historic, confidentialBit: record.Visibility != 0, impreciseBit: until > from && until-from > 1,
	} {
		if isSet {
			s[3] |= bit
		}
	}
	binary.BigEndian.PutUint32(s[4:], max(record.Submitter, 1))
	binary.BigEndian.PutUint64(s[24:], from)
	return s
}
