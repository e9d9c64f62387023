package muniment

import (
	"google.golang.org/protobuf/proto"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/internal/canonical"
)

// A Body is what a record states. It is a value of one of these types:
//
//   - [CataloguePublished], [CatalogueWithdrawn]
//   - [AuthorisationGranted], [AuthorisationSuspended], [AuthorisationResumed], [AuthorisationRevoked]
//   - [AccessExecuted], [DataDelivered], [DeliveryAcknowledged]
//   - [LicenceIssued], [LicenceUsed], [LicenceRevoked]
//   - [Generated], for every other kind
type Body interface {
	encode(e *encoder, into *munimentv1.Record)
}

// Generated is the body of a kind that has no native type. Message is one of the bodies of
// munimentv1.Record, such as *munimentv1.Annotated.
type Generated struct {
	Message proto.Message
}

var bodyOneof = (*munimentv1.Record)(nil).ProtoReflect().Descriptor().Oneofs().ByName("body")

func (g Generated) encode(e *encoder, into *munimentv1.Record) {
	for i := range bodyOneof.Fields().Len() {
		if field := bodyOneof.Fields().Get(i); field.Message().FullName() == proto.MessageName(g.Message) {
			body := into.ProtoReflect().Mutable(field).Message()
			proto.Merge(body.Interface(), g.Message)
			canonical.SortLists(body)
			return
		}
	}
	e.fail("%T is not the body of a record", g.Message)
}

func bodyFromMessage(record *munimentv1.Record) Body {
	message := record.ProtoReflect()
	switch m := message.Get(message.WhichOneof(bodyOneof)).Message().Interface().(type) {
	case *munimentv1.CataloguePublished:
		return cataloguePublishedFrom(m)
	case *munimentv1.CatalogueWithdrawn:
		return CatalogueWithdrawn{m.DataSet, m.Reason}
	case *munimentv1.AuthorisationGranted:
		return authorisationGrantedFrom(m)
	case *munimentv1.AuthorisationSuspended:
		return AuthorisationSuspended{m.Authorisation.GetIndex(), optionalTime(m.EffectiveMs), m.Reason}
	case *munimentv1.AuthorisationResumed:
		return AuthorisationResumed{m.Authorisation.GetIndex(), optionalTime(m.EffectiveMs), m.Reason}
	case *munimentv1.AuthorisationRevoked:
		return AuthorisationRevoked{m.Authorisation.GetIndex(), optionalTime(m.EffectiveMs), m.Reason}
	case *munimentv1.AccessExecuted:
		return accessExecutedFrom(m)
	case *munimentv1.DataDelivered:
		return dataDeliveredFrom(m)
	case *munimentv1.DeliveryAcknowledged:
		return DeliveryAcknowledged{m.Exchange, m.Provider, m.Consumer, m.Rows, m.Bytes, m.Digest}
	case *munimentv1.LicenceIssued:
		return licenceIssuedFrom(m)
	case *munimentv1.LicenceUsed:
		return licenceUsedFrom(m)
	case *munimentv1.LicenceRevoked:
		return LicenceRevoked{m.Licence, m.Issuer, optionalTime(m.EffectiveMs), m.Reason}
	default:
		return Generated{m}
	}
}
