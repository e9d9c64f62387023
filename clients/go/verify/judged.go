package verify

import (
	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/internal/canonical"
)

// Judged returns the flags that the ledger's rules evaluated for this record. The absence of any other flag
// means nothing. For a withheld record, it returns all that may have been evaluated.
//
// It returns false if this version does not know the record's kind or the version of the rules.
func (l *Leaf) Judged() (Flags, bool) {
	// Version 2 adds membership changes, and evaluates the same flags as version 1.
	if rules := l.stub.rules(); rules != 1 && rules != 2 || !isKnown(l.Kind) {
		return 0, false
	}
	if l.Kind >= firstLedgerKind {
		return 0, true
	}
	judged := FlagsOf(X01)
	if l.Withheld || l.Record.Stream != nil {
		judged |= FlagsOf(S01, S02)
	}
	if l.Record.GetStream() == nil {
		judged |= FlagsOf(I01)
	}
	if l.Flags.Has(X01) || !canonical.IsFact(l.Kind) {
		return judged, true
	}
	judged |= FlagsOf(T01, T02) | l.judgedAgainstAuthorisation()
	if isTransfer(l.Kind) || l.Kind == munimentv1.Kind_KIND_DELIVERY_ACKNOWLEDGED {
		judged |= FlagsOf(S03, S04)
	}
	if l.stub.has(historicBit) {
		judged &^= FlagsOf(T01, A04)
	}
	return judged, true
}

func (l *Leaf) judgedAgainstAuthorisation() (judged Flags) {
	add := func(applies bool, flags ...Flag) {
		if applies {
			judged |= FlagsOf(flags...)
		}
	}
	isUse := isTransfer(l.Kind) || l.Kind == munimentv1.Kind_KIND_LICENCE_USED
	isReport := l.Kind == munimentv1.Kind_KIND_USAGE_REPORTED || l.Kind == munimentv1.Kind_KIND_DATA_DESTROYED
	cites := !l.Flags.Has(A01)
	if !l.Withheld {
		body, ok := bodyOf(l.Record).Interface().(interface{ GetAuthorisation() *munimentv1.Leaf })
		cites = ok && body.GetAuthorisation() != nil
	}
	hasTerms := cites && isUse && !l.Flags.Has(A02)
	isAccess, access := l.Kind == munimentv1.Kind_KIND_ACCESS_EXECUTED, l.Record.GetAccessExecuted()

	add(isTransfer(l.Kind), A01)
	add(cites && (isUse || isReport), A02)
	add(hasTerms, A03)
	add(hasTerms && !l.Flags.Has(A03), A04)
	add(hasTerms && isTransfer(l.Kind), A05, A07)
	add(hasTerms && isAccess && (l.Withheld || len(access.Items) > 0), A06)
	add(hasTerms && isAccess && (l.Withheld || access.Purpose != ""), A08)
	return judged
}
