package plans

import (
	"fmt"
	"strings"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/node/current"
	"meridian/node/plans/scope"
)

// maxDescribed is the number of changed objects that the event of a plan names.
const maxDescribed = 8

// addToTimeline records that g has replaced before, which may be nil. effect describes the changes
// to DNS answers, and may be empty.
func (pl *Plans) addToTimeline(before, g *current.Generation, effect string) {
	if g.Provisional() || before != nil && before.Version == g.Version {
		return
	}
	entry, committed := pl.entryOf(g.Version)
	if !committed { // a standalone node has read it at start-up
		entry = historyEntry{At: g.Applied, By: byFile}
	}
	e := api.Event{
		Key: fmt.Sprintf("plan/%s/%.12s", g.Version, g.Version.Hash), At: entry.At, Kind: catalogue.PlanPublished, Subject: "plan", By: entry.By, Reason: entry.Reason,
		Text: fmt.Sprintf("plan %d from %s is active (%.12s)", g.Serial, g.Source, g.Service.Hash),
	}
	if before != nil && !before.Provisional() {
		e.Kind, e.Text = catalogue.PlanChanged, fmt.Sprintf("plan %d replaces %d", g.Serial, before.Serial)
		var changes []string
		if changes, e.Profiles = pl.changedObjects(before, g); len(changes) > 0 {
			e.Text += " (" + strings.Join(changes, ", ") + ")"
		}
		if effect != "" {
			e.Text += ": " + effect
		}
	}
	if e.By == byFile {
		e.Text += ", read from the service document"
	} else {
		e.Text += ", by " + api.DescribeCaller(e.By)
	}
	if e.Reason != "" {
		e.Text += ": " + e.Reason
	}
	pl.opts.Timeline(e)
}

func (pl *Plans) changedObjects(before, after *current.Generation) (descriptions, profiles []string) {
	a, errBefore := pl.cachedIndex(before)
	b, errAfter := pl.cachedIndex(after)
	if errBefore != nil || errAfter != nil {
		return nil, nil
	}
	descriptions, profiles = scope.Changes(a, b)
	if more := len(descriptions) - maxDescribed; more > 0 {
		descriptions = append(descriptions[:maxDescribed], fmt.Sprintf("and %d more", more))
	}
	return descriptions, profiles
}

// BackendProfiles lists the profiles that use a backend. It returns nil if any profile may.
func (pl *Plans) BackendProfiles(name string) []string {
	if l := pl.current.Load(); l != nil {
		if x, err := pl.cachedIndex(l.Generation); err == nil {
			return x.BackendProfiles(name)
		}
	}
	return nil
}
