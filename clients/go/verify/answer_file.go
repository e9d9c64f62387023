package verify

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strings"

	"google.golang.org/protobuf/proto"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
)

const maxAnswerLineBytes = 8 << 20

// VerifyAnswer verifies a saved answer, and returns what it proves. It holds one page in memory at a time.
//
// Unless visit is nil, it is called for each matching leaf, in ascending order, once the leaf's page is
// verified. The leaves are complete only if VerifyAnswer returns no error. An error wraps either an [*Error]
// or the reader's error.
func (t *Trust) VerifyAnswer(file io.Reader, visit func(*Leaf)) (*Answer, error) {
	lines := answerLines{scanner: bufio.NewScanner(file)}
	lines.scanner.Buffer(nil, maxAnswerLineBytes+len("\n"))
	head, err := lines.head()
	if err != nil {
		return nil, at(StepFormat, err)
	}
	verifier, err := t.NewAnswerVerifier(head)
	if err != nil {
		return nil, err
	}
	for {
		var page munimentv1.AnswerPage
		if err := lines.message("page", &page); err == io.EOF {
			return verifier.Finish()
		} else if err != nil {
			return nil, at(StepFormat, err)
		}
		leaves, err := verifier.Page(&page)
		if err != nil {
			return nil, err
		}
		if visit != nil {
			for _, leaf := range leaves {
				visit(leaf)
			}
		}
	}
}

// answerLines reads the lines of a saved answer.
type answerLines struct {
	scanner *bufio.Scanner
	number  int
}

// next returns the next line that is not blank, or io.EOF. It removes what mail and editors add: white space
// and a byte order mark.
func (l *answerLines) next() (string, error) {
	// After a read error, the scanner first returns the incomplete line.
	for l.number++; l.scanner.Scan() && l.scanner.Err() == nil; l.number++ {
		if line := strings.Trim(strings.TrimPrefix(l.scanner.Text(), "\ufeff"), " \t\f\r"); line != "" {
			return line, nil
		}
	}
	switch err := l.scanner.Err(); {
	case errors.Is(err, bufio.ErrTooLong):
		return "", malformed("line %d has more than %d bytes", l.number, maxAnswerLineBytes)
	case err != nil:
		return "", fmt.Errorf("read the answer: %w", err)
	}
	return "", io.EOF
}

// head reads the title and the head line.
func (l *answerLines) head() (*munimentv1.AnswerHead, error) {
	title, err := l.next()
	if err != nil && err != io.EOF {
		return nil, err
	}
	switch version, isAnswer := strings.CutPrefix(title, "muniment/answer@"); {
	case !isAnswer:
		return nil, malformed("%.80q is not the first line of a saved answer", title)
	case version != "v1":
		return nil, undecidable("the answer has the later format %.80q", title)
	}
	head := new(munimentv1.AnswerHead)
	if err = l.message("head", head); err == io.EOF {
		return nil, malformed("the file ends before its head line")
	}
	return head, err
}

// message decodes the next line, which must begin with the keyword.
func (l *answerLines) message(keyword string, into proto.Message) error {
	line, err := l.next()
	if err != nil {
		return err
	}
	encoded, hasKeyword := strings.CutPrefix(line, keyword+" ")
	data, ok := parseBase64(encoded)
	if !hasKeyword || !ok {
		return malformed("line %d is not a %s line in canonical base64", l.number, keyword)
	}
	return parseMessage(fmt.Sprintf("line %d", l.number), data, into)
}
