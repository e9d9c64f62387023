package verify

import (
	"encoding/base64"
	"encoding/hex"
	"errors"
	"strconv"
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/proto"

	"muniment.example/muniment/internal/canonical"
	"muniment.example/muniment/internal/suite"
)

// A Hash is a digest in the ledger's hash suite, or a ledger ID.
type Hash [suite.Size]byte

// String returns the hash in hexadecimal.
func (h Hash) String() string { return hex.EncodeToString(h[:]) }

// checkText requires UTF-8 without control characters, in complete lines.
func checkText(what, text string, maxBytes int) error {
	if len(text) > maxBytes {
		return malformed("the %s has more than %d bytes", what, maxBytes)
	}
	if !utf8.ValidString(text) || !strings.HasSuffix(text, "\n") {
		return malformed("the %s is not UTF-8 text that ends with a line feed", what)
	}
	for i := range len(text) {
		if c := text[i]; c < 0x20 && c != '\n' || c == 0x7f {
			return malformed("the %s has the control character %q at byte %d", what, c, i)
		}
	}
	return nil
}

// splitLines returns the lines of a text, without their line feeds.
func splitLines(text string) []string { return strings.Split(strings.TrimSuffix(text, "\n"), "\n") }

// isName reports whether text is 1 to maxBytes of visible ASCII without a plus sign.
func isName(text string, maxBytes int) bool {
	return text != "" && len(text) <= maxBytes &&
		!strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' || r == '+' })
}

// parseDecimal accepts digits without a sign or a leading zero.
func parseDecimal(text string) (uint64, bool) {
	number, err := strconv.ParseUint(text, 10, 64)
	return number, err == nil && (text[0] != '0' || len(text) == 1)
}

var strictBase64 = base64.StdEncoding.Strict()

// parseBase64 accepts canonical base64 only.
func parseBase64(text string) ([]byte, bool) {
	data, err := strictBase64.DecodeString(text)
	// The decoder skips line ends.
	return data, err == nil && strictBase64.EncodedLen(len(data)) == len(text)
}

// parseMessage decodes a message in canonical form.
func parseMessage(what string, data []byte, into proto.Message) error {
	switch err := canonical.Unmarshal(data, into); {
	case errors.Is(err, canonical.ErrLaterSchema):
		return undecidable("%s %v", what, err)
	case err != nil:
		return malformed("%s %v", what, err)
	}
	return nil
}

func parseHash(text string) (Hash, bool) {
	data, ok := parseBase64(text)
	if !ok || len(data) != suite.Size {
		return Hash{}, false
	}
	return Hash(data), true
}
