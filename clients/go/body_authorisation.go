package muniment

import (
	"time"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/internal/canonical"
)

// AuthorisationGranted allows a grantee to use data sets. The leaf of this record names the authorisation.
type AuthorisationGranted struct {
	// Application is the leaf of the application that is granted. Optional.
	Application *uint64
	// Grantor is the provider of every data set.
	Grantor string
	Grantee string
	// Processor acts for the grantee. Optional.
	Processor string
	DataSets  []string
	// Items and Purposes restrict the grant. An empty list allows all.
	Items, Purposes []string
	LegalBasis      string
	Valid           Period
	// QuotaRows limits the total number of rows. Zero means no limit.
	QuotaRows uint64
	// OnwardAllowed lets the grantee pass data on without further consent.
	OnwardAllowed bool
	// DocumentDigest is a salted digest of the signed document, 32 bytes. Optional.
	DocumentDigest []byte
}

func (b AuthorisationGranted) encode(e *encoder, into *munimentv1.Record) {
	into.Body = &munimentv1.Record_AuthorisationGranted{AuthorisationGranted: &munimentv1.AuthorisationGranted{
		Application:    leafMessage(b.Application),
		Grantor:        b.Grantor,
		Grantee:        b.Grantee,
		Processor:      b.Processor,
		DataSets:       canonical.Set(b.DataSets),
		Items:          canonical.Set(b.Items),
		Purposes:       canonical.Set(b.Purposes),
		LegalBasis:     b.LegalBasis,
		Valid:          e.period(b.Valid),
		QuotaRows:      b.QuotaRows,
		OnwardAllowed:  b.OnwardAllowed,
		DocumentDigest: b.DocumentDigest,
	}}
}

func authorisationGrantedFrom(m *munimentv1.AuthorisationGranted) AuthorisationGranted {
	return AuthorisationGranted{
		Application:    optionalLeaf(m.Application),
		Grantor:        m.Grantor,
		Grantee:        m.Grantee,
		Processor:      m.Processor,
		DataSets:       m.DataSets,
		Items:          m.Items,
		Purposes:       m.Purposes,
		LegalBasis:     m.LegalBasis,
		Valid:          periodFrom(m.Valid),
		QuotaRows:      m.QuotaRows,
		OnwardAllowed:  m.OnwardAllowed,
		DocumentDigest: m.DocumentDigest,
	}
}

// AuthorisationSuspended suspends an authorisation until it is resumed.
type AuthorisationSuspended struct {
	// Authorisation is the leaf of the grant.
	Authorisation uint64
	// Effective is when the change applies. A zero or past time means when the ledger accepts the record.
	Effective time.Time
	Reason    string
}

func (b AuthorisationSuspended) encode(e *encoder, into *munimentv1.Record) {
	into.Body = &munimentv1.Record_AuthorisationSuspended{
		AuthorisationSuspended: &munimentv1.AuthorisationSuspended{
			Authorisation: leafMessage(&b.Authorisation), EffectiveMs: e.time(b.Effective), Reason: b.Reason,
		},
	}
}

// AuthorisationResumed puts a suspended authorisation in force again.
type AuthorisationResumed struct {
	// Authorisation is the leaf of the grant.
	Authorisation uint64
	// Effective is when the change applies. A zero or past time means when the ledger accepts the record.
	Effective time.Time
	Reason    string
}

func (b AuthorisationResumed) encode(e *encoder, into *munimentv1.Record) {
	into.Body = &munimentv1.Record_AuthorisationResumed{
		AuthorisationResumed: &munimentv1.AuthorisationResumed{
			Authorisation: leafMessage(&b.Authorisation), EffectiveMs: e.time(b.Effective), Reason: b.Reason,
		},
	}
}

// AuthorisationRevoked ends an authorisation.
type AuthorisationRevoked struct {
	// Authorisation is the leaf of the grant.
	Authorisation uint64
	// Effective is when the change applies. A zero or past time means when the ledger accepts the record.
	Effective time.Time
	Reason    string
}

func (b AuthorisationRevoked) encode(e *encoder, into *munimentv1.Record) {
	into.Body = &munimentv1.Record_AuthorisationRevoked{
		AuthorisationRevoked: &munimentv1.AuthorisationRevoked{
			Authorisation: leafMessage(&b.Authorisation), EffectiveMs: e.time(b.Effective), Reason: b.Reason,
		},
	}
}
