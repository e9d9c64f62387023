package muniment

import (
	"time"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
)

// LicenceIssued reports a new licence.
type LicenceIssued struct {
	Licence string
	// Type is a vocabulary code.
	Type   string
	Issuer string
	// HolderTag is the holder's pseudonym, 32 bytes.
	HolderTag []byte
	Valid     Period
	// Digest is a salted digest of the document, 32 bytes.
	Digest []byte
	// ConsentRequired states that each use needs the holder's consent.
	ConsentRequired bool
}

func (b LicenceIssued) encode(e *encoder, into *munimentv1.Record) {
	into.Body = &munimentv1.Record_LicenceIssued{LicenceIssued: &munimentv1.LicenceIssued{
		Licence:         b.Licence,
		Type:            b.Type,
		Issuer:          b.Issuer,
		HolderTag:       b.HolderTag,
		Valid:           e.period(b.Valid),
		Digest:          b.Digest,
		ConsentRequired: b.ConsentRequired,
	}}
}

func licenceIssuedFrom(m *munimentv1.LicenceIssued) LicenceIssued {
	return LicenceIssued{
		Licence:         m.Licence,
		Type:            m.Type,
		Issuer:          m.Issuer,
		HolderTag:       m.HolderTag,
		Valid:           periodFrom(m.Valid),
		Digest:          m.Digest,
		ConsentRequired: m.ConsentRequired,
	}
}

// LicenceUsed reports that a bureau relied on a licence.
type LicenceUsed struct {
	Licence string
	Issuer  string
	// Relying identifies the bureau that relied on the licence.
	Relying string
	// HolderTag is the holder's pseudonym, 32 bytes. Optional.
	HolderTag []byte
	// Matter is a vocabulary code.
	Matter string
	Mode   LicenceUse
	// ConsentDigest is a salted digest of the holder's consent, 32 bytes. Optional.
	ConsentDigest []byte
	// Authorisation is the leaf of a grant that was relied on. Optional.
	Authorisation *uint64
}

func (b LicenceUsed) encode(_ *encoder, into *munimentv1.Record) {
	into.Body = &munimentv1.Record_LicenceUsed{LicenceUsed: &munimentv1.LicenceUsed{
		Licence:       b.Licence,
		Issuer:        b.Issuer,
		Relying:       b.Relying,
		HolderTag:     b.HolderTag,
		Matter:        b.Matter,
		Mode:          b.Mode,
		ConsentDigest: b.ConsentDigest,
		Authorisation: leafMessage(b.Authorisation),
	}}
}

func licenceUsedFrom(m *munimentv1.LicenceUsed) LicenceUsed {
	return LicenceUsed{
		Licence:       m.Licence,
		Issuer:        m.Issuer,
		Relying:       m.Relying,
		HolderTag:     m.HolderTag,
		Matter:        m.Matter,
		Mode:          m.Mode,
		ConsentDigest: m.ConsentDigest,
		Authorisation: optionalLeaf(m.Authorisation),
	}
}

// LicenceRevoked ends a licence.
type LicenceRevoked struct {
	Licence string
	Issuer  string
	// Effective is when the licence ends. A zero or past time means when the ledger accepts the record.
	Effective time.Time
	Reason    string
}

func (b LicenceRevoked) encode(e *encoder, into *munimentv1.Record) {
	into.Body = &munimentv1.Record_LicenceRevoked{LicenceRevoked: &munimentv1.LicenceRevoked{
		Licence: b.Licence, Issuer: b.Issuer, EffectiveMs: e.time(b.Effective), Reason: b.Reason,
	}}
}
