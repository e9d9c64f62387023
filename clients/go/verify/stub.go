package verify

import (
	"encoding/binary"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
)

const (
	stubBytes  = 64
	blindBytes = 16
	// firstLedgerKind is the first of the kinds that the ledger writes itself.
	firstLedgerKind = 200
)

// The bits of a stub's fourth byte.
const (
	classMask       = 0x07
	highestClass    = 4
	historicBit     = 0x08
	confidentialBit = 0x10
	impreciseBit    = 0x20
	laterBits       = 0xc0
)

// A stub is the input of a leaf hash.
type stub [stubBytes]byte

func (s *stub) version() byte         { return s[0] }
func (s *stub) kind() munimentv1.Kind { return munimentv1.Kind(s[1]) }
func (s *stub) rules() byte           { return s[2] }
func (s *stub) has(bit byte) bool     { return s[3]&bit != 0 }
func (s *stub) class() byte           { return s[3] & classMask }
func (s *stub) submitter() uint32     { return binary.BigEndian.Uint32(s[4:]) }
func (s *stub) acceptedAtMs() uint64  { return binary.BigEndian.Uint64(s[8:]) }
func (s *stub) flags() Flags          { return Flags(binary.BigEndian.Uint64(s[16:])) }
func (s *stub) occurredAtMs() uint64  { return binary.BigEndian.Uint64(s[24:]) }
func (s *stub) content() Hash         { return Hash(s[32:]) }

// check takes rows 9 and 10.
func (s *stub) check() error {
	switch {
	case s.version() == 0:
		return tampered("the stub has version 0")
	case s.version() > 1:
		return undecidable("the stub has the later version %d", s.version())
	case s.class() > highestClass || s.has(laterBits):
		return undecidable("the stub has a retention class or bits of a later version")
	}
	return nil
}
