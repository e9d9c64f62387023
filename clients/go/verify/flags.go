package verify

import (
	"fmt"
	"iter"
	"math/bits"
	"strings"
)

// A Flag names a rule that a record broke. A flagged record is in the ledger all the same.
type Flag uint8

// The flags, by their codes. [Flag.Meaning] describes each.
const (
	// Generated from xtask/flags.txt.
	A01 Flag = 0
	A02 Flag = 1
	A03 Flag = 2
	A04 Flag = 3
	A05 Flag = 4
	A06 Flag = 5
	A07 Flag = 6
	A08 Flag = 7
	A09 Flag = 8
	A10 Flag = 9
	A11 Flag = 10
	C01 Flag = 11
	C02 Flag = 12
	T01 Flag = 13
	T02 Flag = 14
	T03 Flag = 15
	S01 Flag = 16
	S02 Flag = 17
	S03 Flag = 18
	I01 Flag = 19
	L01 Flag = 20
	L02 Flag = 21
	V01 Flag = 22
	S04 Flag = 23
	X01 Flag = 63
	// End of the generated lines.
)

var flagTexts = map[Flag]struct{ code, meaning string }{
	// Generated from xtask/flags.txt.
	A01: {"A01", "no authorisation cited"},
	A02: {"A02", "the authorisation cited is unknown"},
	A03: {"A03", "the authorisation was not in force when the access occurred"},
	A04: {"A04", "the authorisation was recorded after the access"},
	A05: {"A05", "the data set is not covered"},
	A06: {"A06", "an item is not covered"},
	A07: {"A07", "the recipient is not covered"},
	A08: {"A08", "the purpose is not covered"},
	A09: {"A09", "the quota is exceeded"},
	A10: {"A10", "the data set is withdrawn or not shared"},
	A11: {"A11", "onward transfer without consent"},
	C01: {"C01", "the certificate was not bound, expired or revoked"},
	C02: {"C02", "one certificate from many terminals"},
	T01: {"T01", "reported late"},
	T02: {"T02", "dated in the future"},
	T03: {"T03", "the clock went back in its stream"},
	S01: {"S01", "gap in the stream's sequence"},
	S02: {"S02", "sequence reused with other content"},
	S03: {"S03", "exchange id reused with other content on one side"},
	I01: {"I01", "request id reused with other content"},
	L01: {"L01", "licence used while suspended, revoked or expired"},
	L02: {"L02", "licence used without the consent that it requires"},
	V01: {"V01", "hidden or deferred visibility without the entitlement"},
	S04: {"S04", "one side of an exchange reported again, with the same content"},
	X01: {"X01", "a rule failed: the record was appended without effects"},
	// End of the generated lines.
}

// Code returns the flag's code, such as "A01", or its bit number if this version does not know the flag.
func (f Flag) Code() string {
	if text, ok := flagTexts[f]; ok {
		return text.code
	}
	return fmt.Sprintf("bit %d", uint8(f))
}

// Meaning describes the flag in English.
func (f Flag) Meaning() string {
	if text, ok := flagTexts[f]; ok {
		return text.meaning
	}
	return "a flag of a later version"
}

// String returns the code and the meaning.
func (f Flag) String() string { return f.Code() + " (" + f.Meaning() + ")" }

// Flags is a set of flags. Zero is the empty set.
type Flags uint64

// FlagsOf returns the set of these flags.
func FlagsOf(flags ...Flag) Flags {
	var set Flags
	for _, flag := range flags {
		set |= 1 << flag
	}
	return set
}

// Has reports whether the set contains a flag.
func (f Flags) Has(flag Flag) bool { return f&(1<<flag) != 0 }

// All returns the flags in ascending order.
func (f Flags) All() iter.Seq[Flag] {
	return func(yield func(Flag) bool) {
		for rest := uint64(f); rest != 0; rest &= rest - 1 {
			if !yield(Flag(bits.TrailingZeros64(rest))) {
				return
			}
		}
	}
}

// String lists the flags with their meanings, or returns "none".
func (f Flags) String() string {
	if f == 0 {
		return "none"
	}
	var texts []string
	for flag := range f.All() {
		texts = append(texts, flag.String())
	}
	return strings.Join(texts, ", ")
}
