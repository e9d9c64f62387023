package muniment

import munimentv1 "muniment.example/muniment/gen/muniment/v1"

// A Kind identifies the type of a record's body.
type Kind = munimentv1.Kind

// The kinds that have a native body. Package munimentv1 has all kinds.
const (
	KindCataloguePublished     = munimentv1.Kind_KIND_CATALOGUE_PUBLISHED
	KindCatalogueWithdrawn     = munimentv1.Kind_KIND_CATALOGUE_WITHDRAWN
	KindAuthorisationGranted   = munimentv1.Kind_KIND_AUTHORISATION_GRANTED
	KindAuthorisationSuspended = munimentv1.Kind_KIND_AUTHORISATION_SUSPENDED
	KindAuthorisationResumed   = munimentv1.Kind_KIND_AUTHORISATION_RESUMED
	KindAuthorisationRevoked   = munimentv1.Kind_KIND_AUTHORISATION_REVOKED
	KindAccessExecuted         = munimentv1.Kind_KIND_ACCESS_EXECUTED
	KindDataDelivered          = munimentv1.Kind_KIND_DATA_DELIVERED
	KindDeliveryAcknowledged   = munimentv1.Kind_KIND_DELIVERY_ACKNOWLEDGED
	KindLicenceIssued          = munimentv1.Kind_KIND_LICENCE_ISSUED
	KindLicenceUsed            = munimentv1.Kind_KIND_LICENCE_USED
	KindLicenceRevoked         = munimentv1.Kind_KIND_LICENCE_REVOKED
)

// An AuthenticationMethod is how an actor was authenticated.
type AuthenticationMethod = munimentv1.AuthenticationMethod

// The values of [AuthenticationMethod].
const (
	AuthenticationMethodCertificate = munimentv1.AuthenticationMethod_AUTHENTICATION_METHOD_CERTIFICATE
	AuthenticationMethodPassword    = munimentv1.AuthenticationMethod_AUTHENTICATION_METHOD_PASSWORD
	AuthenticationMethodToken       = munimentv1.AuthenticationMethod_AUTHENTICATION_METHOD_TOKEN
	AuthenticationMethodFaceMatch   = munimentv1.AuthenticationMethod_AUTHENTICATION_METHOD_FACE_MATCH
	AuthenticationMethodFederated   = munimentv1.AuthenticationMethod_AUTHENTICATION_METHOD_FEDERATED
)

// Visibility makes a record confidential, until it is disclosed or for good. Zero is an ordinary record.
type Visibility = munimentv1.Visibility

// The values of [Visibility].
const (
	VisibilityDeferred = munimentv1.Visibility_VISIBILITY_DEFERRED
	VisibilityHidden   = munimentv1.Visibility_VISIBILITY_HIDDEN
)

// A ShareClass is how freely a data set is shared.
type ShareClass = munimentv1.ShareClass

// The values of [ShareClass].
const (
	ShareClassUnconditional = munimentv1.ShareClass_SHARE_CLASS_UNCONDITIONAL
	ShareClassConditional   = munimentv1.ShareClass_SHARE_CLASS_CONDITIONAL
	ShareClassNotShared     = munimentv1.ShareClass_SHARE_CLASS_NOT_SHARED
)

// A SharingMode is how data is handed over.
type SharingMode = munimentv1.SharingMode

// The values of [SharingMode].
const (
	SharingModeInterface    = munimentv1.SharingMode_SHARING_MODE_INTERFACE
	SharingModeFile         = munimentv1.SharingMode_SHARING_MODE_FILE
	SharingModeDatabase     = munimentv1.SharingMode_SHARING_MODE_DATABASE
	SharingModeVerification = munimentv1.SharingMode_SHARING_MODE_VERIFICATION
)

// A Side is one end of an exchange.
type Side = munimentv1.Side

// The values of [Side].
const (
	SideProvider = munimentv1.Side_SIDE_PROVIDER
	SideConsumer = munimentv1.Side_SIDE_CONSUMER
)

// An Outcome is how an access ended.
type Outcome = munimentv1.Outcome

// The values of [Outcome].
const (
	OutcomeSucceeded = munimentv1.Outcome_OUTCOME_SUCCEEDED
	OutcomeRefused   = munimentv1.Outcome_OUTCOME_REFUSED
	OutcomeFailed    = munimentv1.Outcome_OUTCOME_FAILED
)

// A LicenceUse is how a licence was used.
type LicenceUse = munimentv1.LicenceUse

// The values of [LicenceUse].
const (
	LicenceUseShown   = munimentv1.LicenceUse_LICENCE_USE_SHOWN
	LicenceUseFetched = munimentv1.LicenceUse_LICENCE_USE_FETCHED
	LicenceUseChecked = munimentv1.LicenceUse_LICENCE_USE_CHECKED
)
