package main

import (
	"cmp"
	"strings"
	"time"

	"muniment.example/muniment"
)

// A usage is one use of a person's data, as the portal shows it.
type usage struct {
	Logtime        time.Time `json:"logtime"`
	Action         string    `json:"action"`
	ReceiverCode   string    `json:"receiverCode"`
	ReceiverSystem string    `json:"receiverSystem"`
}

// usageOf describes an access or the use of a licence. It returns false for any other record.
func usageOf(record *muniment.Record, isCorrected bool) (usage, bool) {
	u := usage{Logtime: record.OccurredAt}
	switch body := record.Body.(type) {
	case muniment.AccessExecuted:
		u.Action = cmp.Or(body.Matter, body.Purpose, "access to "+readable(body.DataSet))
		u.ReceiverCode, u.ReceiverSystem = receiver(body.Consumer)
		// Without a remark, the person would take an attempt for a transfer of data.
		switch body.Outcome {
		case muniment.OutcomeRefused:
			u.Action += " (refused)"
		case muniment.OutcomeFailed:
			u.Action += " (failed)"
		}
	case muniment.LicenceUsed:
		u.Action = cmp.Or(body.Matter, "use of "+readable(body.Licence))
		u.ReceiverCode, u.ReceiverSystem = receiver(body.Relying)
	default:
		return usage{}, false
	}
	if isCorrected {
		u.Action += " (corrected later)"
	}
	return u, true
}

// receiver splits a party's name. Only X-Road's names, instance/class/member[/subsystem], state a system.
func receiver(name string) (code, system string) {
	scheme, value, _ := strings.Cut(name, ":")
	parts := strings.Split(value, "/")
	switch {
	case scheme == "xroad" && len(parts) > 3:
		return parts[2], parts[3]
	case scheme == "xroad" && len(parts) == 3:
		return parts[2], name
	}
	return readable(value), readable(name)
}

// readable restores the spaces of a name. Other escapes stay, because they may stand for control characters.
func readable(name string) string { return strings.ReplaceAll(name, "%20", " ") }
