package canonical

import munimentv1 "muniment.example/muniment/gen/muniment/v1"

// IsFact reports whether records of this kind are facts. The ledger flags a fact that breaks a rule, and
// refuses any other record that does.
func IsFact(kind munimentv1.Kind) bool {
	switch kind {
	case munimentv1.Kind_KIND_ACCESS_EXECUTED,
		munimentv1.Kind_KIND_SUBJECTS_LISTED,
		munimentv1.Kind_KIND_DATA_DELIVERED,
		munimentv1.Kind_KIND_DELIVERY_ACKNOWLEDGED,
		munimentv1.Kind_KIND_LICENCE_USED,
		munimentv1.Kind_KIND_USAGE_REPORTED,
		munimentv1.Kind_KIND_DATA_DESTROYED,
		munimentv1.Kind_KIND_OBJECTION_RAISED,
		munimentv1.Kind_KIND_CORRECTED,
		munimentv1.Kind_KIND_ANNOTATED,
		munimentv1.Kind_KIND_SUBJECT_KEY_DESTROYED,
		munimentv1.Kind_KIND_LEDGER_READ,
		munimentv1.Kind_KIND_ANCHOR:
		return true
	}
	return false
}
