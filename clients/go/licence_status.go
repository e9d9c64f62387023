package muniment

import munimentv1 "muniment.example/muniment/gen/muniment/v1"

// A LicenceStatus says whether a licence is in force at some time. It says nothing about who holds the licence.
// Later releases may add reasons why a licence is not valid.
type LicenceStatus int

const (
	// LicenceStatusCannotTell means that the member gave a status that this library does not know. Do not rely on
	// the licence.
	LicenceStatusCannotTell LicenceStatus = iota
	// LicenceStatusValid means that the licence is in force.
	LicenceStatusValid
	// LicenceStatusUnknown means that the issuer has recorded no licence with exactly this number.
	LicenceStatusUnknown
	// LicenceStatusNotYetValid means that its validity has not begun.
	LicenceStatusNotYetValid
	// LicenceStatusExpired means that its validity has ended.
	LicenceStatusExpired
	// LicenceStatusSuspended means that its issuer has suspended it.
	LicenceStatusSuspended
	// LicenceStatusRevoked means that its issuer has revoked it.
	LicenceStatusRevoked
)

// String returns the status in words, such as "not yet valid".
func (s LicenceStatus) String() string {
	switch s {
	case LicenceStatusValid:
		return "valid"
	case LicenceStatusUnknown:
		return "unknown"
	case LicenceStatusNotYetValid:
		return "not yet valid"
	case LicenceStatusExpired:
		return "expired"
	case LicenceStatusSuspended:
		return "suspended"
	case LicenceStatusRevoked:
		return "revoked"
	default:
		return "cannot tell"
	}
}

func licenceStatusFrom(status munimentv1.LicenceStatus) LicenceStatus {
	switch status {
	case munimentv1.LicenceStatus_LICENCE_STATUS_VALID:
		return LicenceStatusValid
	case munimentv1.LicenceStatus_LICENCE_STATUS_UNKNOWN:
		return LicenceStatusUnknown
	case munimentv1.LicenceStatus_LICENCE_STATUS_NOT_YET_VALID:
		return LicenceStatusNotYetValid
	case munimentv1.LicenceStatus_LICENCE_STATUS_EXPIRED:
		return LicenceStatusExpired
	case munimentv1.LicenceStatus_LICENCE_STATUS_SUSPENDED:
		return LicenceStatusSuspended
	case munimentv1.LicenceStatus_LICENCE_STATUS_REVOKED:
		return LicenceStatusRevoked
	default:
		return LicenceStatusCannotTell
	}
}
