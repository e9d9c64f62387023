package muniment

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
)

const personBytesMax = 256

// personPadding is fixed by the data format, so that a tag depends on no version of Unicode.
const personPadding = "\t\n\v\f\r \u0085\u00a0\u1680\u2000\u2001\u2002\u2003\u2004\u2005\u2006\u2007\u2008\u2009" +
	"\u200a\u200b\u2028\u2029\u202f\u205f\u3000\ufeff"

// ErrInvalidPerson means that a text cannot be a person's identifier, and so has no tag.
var ErrInvalidPerson = errors.New("invalid identifier of a person")

var personScheme = regexp.MustCompile(`^[a-z0-9-]{2,32}$`)

// personIdentifier returns the form of typed text that is hashed. An error repeats no part of the text.
func personIdentifier(typed string) (string, error) {
	scheme, value, hasScheme := strings.Cut(typed, ":")
	scheme, value = strings.Trim(scheme, personPadding), strings.Trim(value, personPadding)
	var why string
	switch {
	case !hasScheme:
		why = "it has no scheme: write scheme:value"
	case !personScheme.MatchString(scheme):
		why = "its scheme must be 2 to 32 characters out of a-z, 0-9 and hyphen"
	case value == "":
		why = "it has no value after its scheme"
	case strings.ContainsFunc(value, func(r rune) bool { return r < '!' || r > '~' }):
		why = "its value must be printable ASCII without spaces"
	case len(scheme)+1+len(value) > personBytesMax:
		why = fmt.Sprintf("it is longer than %d bytes", personBytesMax)
	default:
		return scheme + ":" + strings.ToUpper(value), nil
	}
	return "", fmt.Errorf("muniment: %w: %s", ErrInvalidPerson, why)
}
