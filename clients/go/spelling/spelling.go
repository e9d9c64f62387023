// Package spelling gives text that people type and programs log the spelling that the importer, the command
// line and the explorer use.
//
// The ledger compares bytes, and the client sends names exactly as it gets them. Pass a name through
// [Identifier] before you submit it, and through [Spellings] before you ask for it.
package spelling

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

const identifierBytesMax = 256

// ErrInvalid is wrapped by every error of this package: no record can have the name. The errors do not repeat
// the name, which may be personal data.
var ErrInvalid = errors.New("invalid identifier")

var (
	space      = regexp.MustCompile(`\p{Zs}`)
	schemeForm = regexp.MustCompile(`^[a-z0-9-]{2,32}$`)
	escaped    = regexp.MustCompile(`^%[0-9A-Fa-f]{2}`)
	// A piece ends with an escape, so that an accent after it cannot combine with its last digit.
	piece = regexp.MustCompile(`(?s).*?(%[0-9A-Fa-f]{2}|$)`)

	// codeSchemes have a syntax of their own, without escapes.
	codeSchemes = []string{"catalogue", "gbt2260", "uscc", "xroad"}
	notInCode   = regexp.MustCompile(`[\x00-\x20\x7f%]`)
	// notInName matches spaces, and the ledger's fixed list of invisible characters.
	notInName = regexp.MustCompile(`[\p{Zs}\p{Cc}\x{ad}\x{34f}\x{61c}\x{115f}\x{1160}\x{17b4}\x{17b5}` +
		`\x{180b}-\x{180f}\x{200b}-\x{200f}\x{2028}-\x{202e}\x{2060}-\x{206f}\x{2800}\x{3164}\x{fe00}-\x{fe0f}` +
		`\x{feff}\x{ffa0}\x{fff0}-\x{fffb}\x{1bca0}-\x{1bca3}\x{1d173}-\x{1d17a}\x{e0000}-\x{e0fff}]`)
)

// Text spells a plain value, such as a purpose, an item or an exchange ID: trimmed, with plain spaces, and in
// Unicode normal form C.
func Text(raw string) string {
	return normalise(trim(raw))
}

func trim(raw string) string {
	return strings.TrimFunc(raw, func(r rune) bool { return unicode.IsSpace(r) || r == '\u200b' || r == '\ufeff' })
}

func normalise(raw string) string { return norm.NFC.String(space.ReplaceAllLiteralString(raw, " ")) }

// Part spells one part of an identifier's value, as the importer spells a log's field. It is [Text] with
// "%", "/", white space and controls percent-encoded.
func Part(raw string) string { return escapePart(Text(raw)) }

// Identifier spells a whole "scheme:value". It keeps slashes and existing escapes, so the result is its own
// spelling.
//
// It checks the length, the scheme's name and the characters. Members also check the syntax of some schemes,
// and refuse personal data.
func Identifier(raw string) (string, error) {
	scheme, value, ok := strings.Cut(raw, ":")
	if !ok {
		return "", check(raw)
	}
	isReserved := func(rest string) bool { return rest[0] == '%' && !escaped.MatchString(rest) }
	spelled := Text(scheme) + ":" + escape(piece.ReplaceAllStringFunc(trim(value), normalise), isReserved)
	if err := check(spelled); err != nil {
		return "", err
	}
	return spelled, nil
}

// Spellings returns the identifiers that a search for a typed name must ask for, with that of [Identifier]
// first. Most names have only one. There are more if "/" or "%" may be part of the name, or if records from
// the API or from earlier importers may have it unnormalised.
func Spellings(raw string) ([]string, error) {
	first, err := Identifier(raw)
	scheme, value, _ := strings.Cut(raw, ":")
	if Text(value) == "" {
		return nil, err
	}
	var all []string
	prefix := Text(scheme) + ":"
	for _, name := range []string{first, prefix + Part(value), raw, prefix + escapePart(value)} {
		if check(name) == nil && !slices.Contains(all, name) {
			all = append(all, name)
		}
	}
	if len(all) == 0 {
		return nil, err
	}
	return all, nil
}

func escapePart(part string) string {
	return escape(part, func(rest string) bool { return rest[0] == '%' || rest[0] == '/' })
}

// escape encodes white space, controls, and each character at which isReserved holds for the rest of the text.
func escape(text string, isReserved func(rest string) bool) string {
	var out strings.Builder
	for text != "" {
		r, size := utf8.DecodeRuneInString(text)
		if unicode.IsSpace(r) || unicode.IsControl(r) || isReserved(text) {
			for _, b := range []byte(text[:size]) {
				fmt.Fprintf(&out, "%%%02X", b)
			}
		} else {
			out.WriteString(text[:size])
		}
		text = text[size:]
	}
	return out.String()
}

func check(name string) error {
	scheme, value, ok := strings.Cut(name, ":")
	forbidden := notInName
	if slices.Contains(codeSchemes, scheme) {
		forbidden = notInCode
	}
	switch {
	case !ok:
		return fmt.Errorf("%w: it has no scheme: write scheme:value, such as org:clinic", ErrInvalid)
	case len(name) > identifierBytesMax:
		return fmt.Errorf("%w: it has %d bytes, at most %d are allowed", ErrInvalid, len(name), identifierBytesMax)
	case value == "":
		return fmt.Errorf("%w: it has no value after its scheme", ErrInvalid)
	case !schemeForm.MatchString(scheme):
		return fmt.Errorf("%w: its scheme must be 2 to 32 characters out of a-z, 0-9 and hyphen", ErrInvalid)
	case !utf8.ValidString(value):
		return fmt.Errorf("%w: it is not UTF-8: decode the text first", ErrInvalid)
	case forbidden.MatchString(value):
		return fmt.Errorf("%w: scheme %s does not allow %+q", ErrInvalid, scheme, forbidden.FindString(value))
	}
	return nil
}
