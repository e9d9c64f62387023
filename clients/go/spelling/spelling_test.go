package spelling_test

import (
	"errors"
	"fmt"
	"log"
	"slices"
	"testing"

	"muniment.example/muniment/internal/testenv"
	"muniment.example/muniment/spelling"
)

func TestVectors(t *testing.T) {
	vectors := testenv.Vectors[struct {
		Text       []struct{ Input, Text, Part string }
		Identifier []struct {
			Input, Identifier string
			Spellings         []string
		}
	}](t, "spelling")
	if len(vectors.Text) == 0 || len(vectors.Identifier) == 0 {
		t.Fatal("no vectors")
	}
	for _, c := range vectors.Text {
		if text, part := spelling.Text(c.Input), spelling.Part(c.Input); text != c.Text || part != c.Part {
			t.Errorf("%+q: text %+q and part %+q, want %+q and %+q", c.Input, text, part, c.Text, c.Part)
		}
	}
	for _, c := range vectors.Identifier {
		one, err := spelling.Identifier(c.Input)
		if one != c.Identifier || errors.Is(err, spelling.ErrInvalid) != (c.Identifier == "") {
			t.Errorf("%+q: identifier %+q, %v; want %+q", c.Input, one, err, c.Identifier)
		}
		all, err := spelling.Spellings(c.Input)
		if !slices.Equal(all, c.Spellings) || errors.Is(err, spelling.ErrInvalid) != (len(c.Spellings) == 0) {
			t.Errorf("%+q: spellings %+q, %v; want %+q", c.Input, all, err, c.Spellings)
		}
	}
}

func TestBytesOfAnotherEncodingAreRefused(t *testing.T) {
	if all, err := spelling.Spellings("org:Z\xfcrich"); !errors.Is(err, spelling.ErrInvalid) {
		t.Errorf("spellings %+q, %v", all, err)
	}
}

func ExampleSpellings() {
	dataSets, err := spelling.Spellings("dataset:A/B test")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(dataSets)
	// Output: [dataset:A/B%20test dataset:A%2FB%20test]
}
