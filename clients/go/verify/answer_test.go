package verify

import (
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/internal/suite"
	"muniment.example/muniment/internal/testenv"
)

type answerCase struct {
	What   string
	Exit   int
	Step   Step
	Lines  []int
	Leaves []uint64

	trust     *Trust
	trustFile string
	text      string
}

// answerCases returns the vectors of all suites. The first one is valid.
func answerCases(t testing.TB) (cases []answerCase) {
	suites := testenv.Vectors[struct {
		Suites []struct {
			Suite, Trust string
			Lines        []string
			Cases        []answerCase
		}
	}](t, "answer").Suites
	for _, s := range suites {
		trust := mustParseTrust(t, []byte(s.Trust))
		for _, c := range s.Cases {
			c.What, c.trust, c.trustFile = s.Suite+", "+c.What, trust, s.Trust
			for _, line := range c.Lines {
				c.text += s.Lines[line] + "\n"
			}
			cases = append(cases, c)
		}
	}
	if len(suites) != len(testenv.Suites) || cases[0].Exit != 0 {
		t.Fatal("a suite is missing, or the first vector is not valid")
	}
	return cases
}

func (c answerCase) verify(text string) (leaves []uint64, err error) {
	_, err = c.trust.VerifyAnswer(strings.NewReader(text), func(leaf *Leaf) { leaves = append(leaves, leaf.Index) })
	return leaves, err
}

func TestAnswerVectors(t *testing.T) {
	for _, c := range answerCases(t) {
		leaves, err := c.verify(c.text)
		if outcomeOf(t, err) != (outcome{c.Exit, c.Step}) || err == nil && !slices.Equal(leaves, c.Leaves) {
			t.Errorf("%s: got %v and %v, want exit %d at %q and %v", c.What, err, leaves, c.Exit, c.Step, c.Leaves)
		}
	}
}

func TestAnEditedAnswerFailsOrHasTheSameLeaves(t *testing.T) {
	const alphabet = "AQgw019+/= \t\r\n\x00\xff"
	c, random := answerCases(t)[0], rand.New(rand.NewPCG(1, 2))
	steps := map[Step]bool{}
	for range 500 {
		e := edit{At: random.IntN(len(c.text) - 1), Removed: random.IntN(2)}
		switch random.IntN(8) {
		case 0:
			e.Removed = len(c.text) - e.At
		case 1:
			e.Removed = random.IntN(len(c.text) - e.At)
		default:
			e.Inserted = alphabet[random.IntN(len(alphabet)):][:1]
		}
		leaves, err := c.verify(string(e.apply(c.text)))
		steps[outcomeOf(t, err).Step] = true
		if len(leaves) > len(c.Leaves) || !slices.Equal(leaves, c.Leaves[:len(leaves)]) ||
			err == nil && len(leaves) < len(c.Leaves) {
			t.Fatalf("%+v: got %v and the leaves %v", e, err, leaves)
		}
	}
	if !steps[StepFormat] || !steps[StepSignatures] {
		t.Errorf("the edits reached only the steps %v", steps)
	}
}

func TestTheLinesOfASavedAnswer(t *testing.T) {
	c := answerCases(t)[0]
	badForm := outcome{int(ErrMalformed), StepFormat}
	for what, variant := range map[string]struct {
		text string
		want outcome
	}{
		"mailed":          {text: "\ufeff" + strings.ReplaceAll(c.text, "\n", " \r\n\r\n\t")},
		"no last newline": {text: strings.TrimSuffix(c.text, "\n")},
		"longest line":    {text: strings.Repeat(" ", maxAnswerLineBytes) + "\n" + c.text},
		"too long a line": {strings.Repeat(" ", maxAnswerLineBytes+1) + "\n" + c.text, badForm},
		"empty":           {"", badForm},
		"only a title":    {"muniment/answer@v1\n", badForm},
		"two answers":     {c.text + c.text, badForm},
	} {
		if _, err := c.verify(variant.text); outcomeOf(t, err) != variant.want {
			t.Errorf("%s: got %v, want %+v", what, err, variant.want)
		}
	}
	broken := io.MultiReader(strings.NewReader(c.text[:101]), iotest.ErrReader(io.ErrClosedPipe))
	if _, err := c.trust.VerifyAnswer(broken, nil); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("a read error gave %v", err)
	}
}

func TestEachConditionOfAQuestionIsChecked(t *testing.T) {
	type (
		question = munimentv1.Question
		period   = munimentv1.Period
	)
	leaf := &Leaf{Record: &munimentv1.Record{
		OccurredAt: &munimentv1.Time{FromMs: 10, UntilMs: 20},
		Actor:      &munimentv1.Actor{Certificate: []byte("certificate")},
		Body: &munimentv1.Record_AccessExecuted{AccessExecuted: &munimentv1.AccessExecuted{
			Provider: "p", Consumer: "c", DataSet: "d", Exchange: "e", SubjectTags: [][]byte{{1}},
			Authorisation: &munimentv1.Leaf{Index: 7},
		}},
	}}
	// An access of bureau 3 that was accepted at 30, has A02, and occurred from 10.
	leaf.stub = stub{1: 48, 7: 3, 15: 30, 23: 1 << A02, 31: 10}
	matches := func(q *question) bool { return newMatcher(suite.ByName("sha256"), q).check(leaf) == nil }
	all := &question{
		Providers: []string{"other", "p"}, Consumers: []string{"c"}, DataSets: []string{"d"},
		Exchanges: []string{"e"}, Authorisations: []uint64{7}, SubjectTags: [][]byte{{1}},
		Certificates: [][]byte{[]byte("certificate")}, FlagsAny: 3, Kinds: []uint32{48}, Submitters: []uint32{3},
		Occurred: &period{FromMs: 19}, Accepted: &period{FromMs: 30, ToMs: 31},
	}
	if !matches(all) {
		t.Error("the leaf does not match")
	}
	for _, q := range []*question{
		{Providers: []string{"c"}}, {Providers: []string{"p"}, Consumers: []string{"p"}}, {DataSets: []string{""}},
		{Exchanges: []string{"d"}}, {Authorisations: []uint64{8}}, {SubjectTags: [][]byte{{2}}},
		{HolderTags: [][]byte{{1}}}, {Licences: []string{"p"}}, {Certificates: [][]byte{{1}}},
		{FlagsAny: 1}, {Kinds: []uint32{50}}, {Submitters: []uint32{0}},
		{Occurred: &period{FromMs: 20}}, {Occurred: &period{ToMs: 10}},
		{Accepted: &period{FromMs: 31}}, {Accepted: &period{ToMs: 30}},
	} {
		if matches(q) {
			t.Errorf("the leaf matches %v", q)
		}
	}
	if leaf.stub[3] |= confidentialBit; matches(all) {
		t.Error("a confidential record matches a subject tag")
	}
}

func TestAQuestionThatIsNotEncodedCanonicallyHasNoDigest(t *testing.T) {
	question := new(munimentv1.Question)
	question.ProtoReflect().SetUnknown([]byte{1 << 3, 0}) // The encoder keeps this default value.
	if digest, err := answerCases(t)[0].trust.QuestionDigest(question); err == nil {
		t.Errorf("got %v", digest)
	}
}
