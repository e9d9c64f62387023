package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// A usage is one use of a person's data, as the portal shows it.
type usage struct {
	Logtime        time.Time `json:"logtime"`
	Action         string    `json:"action"`
	ReceiverCode   string    `json:"receiverCode"`
	ReceiverSystem string    `json:"receiverSystem"`
}

// A use is one element of `uses` in the output of `muniment tag usage -o json`.
type use struct {
	Leaf         uint64
	Kind         string
	Corrections  []json.RawMessage
	Reporter     uint32
	ReporterName string `json:"reporter_name"`
	// Current has the values after corrections.
	Current struct {
		FromMs                         int64  `json:"from_ms"`
		UsedBy                         string `json:"used_by"`
		What, Purpose, Matter, Outcome string
	}
	View struct{ Voice string }
}

// parseUsages reads the output of `muniment tag usage -o json`, and returns its uses, newest first.
func parseUsages(output []byte) ([]usage, error) {
	var list struct {
		Bureau uint32
		Uses   []use
	}
	if err := json.Unmarshal(output, &list); err != nil {
		return nil, fmt.Errorf("the output of `tag usage` is malformed: %w", err)
	}
	if list.Uses == nil {
		return nil, errors.New("the output of `tag usage` has no list of uses")
	}
	// Bureaus count from 1, and every supported muniment names the reporter.
	if slices.ContainsFunc(list.Uses, func(u use) bool { return u.Reporter == 0 }) {
		return nil, errOlder
	}
	slices.SortFunc(list.Uses, func(a, b use) int {
		return cmp.Or(cmp.Compare(b.Current.FromMs, a.Current.FromMs), cmp.Compare(b.Leaf, a.Leaf))
	})
	usages := make([]usage, len(list.Uses))
	for i, u := range list.Uses {
		usages[i] = usage{Logtime: time.UnixMilli(u.Current.FromMs).UTC(), Action: u.action(list.Bureau)}
		usages[i].ReceiverCode, usages[i].ReceiverSystem = receiver(u.Current.UsedBy)
	}
	return usages, nil
}

func (u use) action(ownBureau uint32) string {
	verb := "access to "
	if u.Kind == "licence_used" {
		verb = "use of "
	}
	action := cmp.Or(u.Current.Matter, u.Current.Purpose, verb+readable(u.Current.What))
	// Without a remark, the person would take an attempt for a transfer of data.
	if outcome := u.Current.Outcome; outcome == "refused" || outcome == "failed" {
		action += " (" + outcome + ")"
	}
	if len(u.Corrections) > 0 {
		action += " (corrected later)"
	}

	reporter := "this bureau"
	if u.Reporter != ownBureau {
		reporter = "that bureau"
		action += " (reported by " + u.ReporterName + ")"
	}
	// The bureau reported in a name that another bureau owns, so the record is no fact about that name.
	if u.View.Voice == "third_party" {
		action += " (only " + reporter + "'s statement about another's name)"
	}
	return action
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
