package muniment

import (
	"cmp"

	munimentv1 "muniment.example/muniment/gen/muniment/v1"
	"muniment.example/muniment/internal/canonical"
)

// CataloguePublished enters a data set in the catalogue.
type CataloguePublished struct {
	DataSet    string
	Provider   string
	Title      string
	Items      []Item
	ShareClass ShareClass
	// Condition describes the condition of sharing.
	Condition    string
	Modes        []SharingMode
	PersonalData bool
	// Version counts from 1. Zero means 1.
	Version uint32
}

// An Item is one data item of a data set.
type Item struct {
	Code, Name string
	// Sensitivity is 1 (public) to 4 (core), or 0 if it is not stated.
	Sensitivity uint32
}

func (b CataloguePublished) encode(_ *encoder, into *munimentv1.Record) {
	message := &munimentv1.CataloguePublished{
		DataSet:      b.DataSet,
		Provider:     b.Provider,
		Title:        b.Title,
		ShareClass:   b.ShareClass,
		Condition:    b.Condition,
		Modes:        canonical.Set(b.Modes),
		PersonalData: b.PersonalData,
		Version:      cmp.Or(b.Version, 1),
	}
	byCode := func(a, b Item) int { return cmp.Compare(a.Code, b.Code) }
	for _, item := range canonical.Sorted(b.Items, byCode, func(a, b Item) bool { return a == b }) {
		message.Items = append(message.Items,
			&munimentv1.Item{Code: item.Code, Name: item.Name, Sensitivity: item.Sensitivity})
	}
	into.Body = &munimentv1.Record_CataloguePublished{CataloguePublished: message}
}

func cataloguePublishedFrom(m *munimentv1.CataloguePublished) CataloguePublished {
	body := CataloguePublished{
		DataSet:      m.DataSet,
		Provider:     m.Provider,
		Title:        m.Title,
		ShareClass:   m.ShareClass,
		Condition:    m.Condition,
		Modes:        m.Modes,
		PersonalData: m.PersonalData,
		Version:      m.Version,
	}
	for _, item := range m.Items {
		body.Items = append(body.Items, Item{item.Code, item.Name, item.Sensitivity})
	}
	return body
}

// CatalogueWithdrawn removes a data set from the catalogue.
type CatalogueWithdrawn struct {
	DataSet string
	Reason  string
}

func (b CatalogueWithdrawn) encode(_ *encoder, into *munimentv1.Record) {
	into.Body = &munimentv1.Record_CatalogueWithdrawn{CatalogueWithdrawn: &munimentv1.CatalogueWithdrawn{
		DataSet: b.DataSet, Reason: b.Reason,
	}}
}
