package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"meridian/admin/api"
)

func writeLatency(w io.Writer, l *api.Latency, maxCountries int) {
	printLine(w, "%s", l.Text)
	for _, note := range l.Notes {
		printLine(w, "%s", note)
	}
	if l.Networks == 0 {
		return
	}
	fmt.Fprintln(w)
	tableOf(w, []any{"LOCATION", "TRAFFIC", "ROUND TRIP", "NETWORKS", "SAMPLES"}, l.Locations, func(l *api.LatencyLocation) []any {
		return []any{locationLabel(l.ID), percent(l.Share), ms(l.Ms), l.Networks, l.Samples}
	})
	writeCountries(w, l.Countries, maxCountries)
	writeSavings(w, "COUNTRY", l.CountrySavings)
	writeSavings(w, "NETWORK", l.NetworkSavings)
	fmt.Fprintln(w)
	printLine(w, "geo.learn is %s. Table version %d has %s from %s, and was published at %s.",
		l.Mode, l.Version, api.Counted(l.Samples, "sample"), api.Counted(l.Networks, "network"), formatTime(l.Updated))
	if l.Learner != "" {
		printLine(w, "The learner is node %s.", l.Learner)
	}
	for _, n := range l.Nodes {
		if !n.Reachable {
			printLine(w, "Node %s is unreachable. It last reported version %d.", n.Name, n.Version)
		}
	}
}

// writeCountries lists the busiest measured countries.
func writeCountries(w io.Writer, all []api.LatencyCountry, limit int) {
	measured := slices.DeleteFunc(slices.Clone(all), func(c api.LatencyCountry) bool { return c.Source != "measured" })
	fmt.Fprintln(w)
	tableOf(w, []any{"COUNTRY", "TRAFFIC", "ROUND TRIP", "NETWORKS", "SAMPLES", "MAIN LOCATION"}, measured[:min(len(measured), limit)], func(c *api.LatencyCountry) []any {
		return []any{countryLabel(c.Code), percent(c.Share), ms(&c.Ms), c.Networks, c.Samples, locationLabel(c.Location)}
	})
	writeTruncation(w, limit, len(measured), "countries")
}

func countryLabel(code string) string {
	if code == "WORLD" {
		return "unknown"
	}
	return code
}

func writeSavings(w io.Writer, kind string, savings []api.LatencySaving) {
	if len(savings) == 0 {
		return
	}
	fmt.Fprintln(w)
	tableOf(w, []any{kind, "TRAFFIC", "FROM", "TO", "ROUND TRIP", "SAVING", "MOVED"}, savings, func(s *api.LatencySaving) []any {
		who, moved := countryLabel(s.Client), "no"
		if s.Client != s.Country && s.Country != "WORLD" {
			who += " (" + s.Country + ")"
		}
		if s.Applied {
			moved = "yes"
		}
		return []any{who, percent(s.Share), locationLabel(s.From), locationLabel(s.To), beforeAfter(ms(&s.FromMs), ms(&s.ToMs)), ms(new(s.FromMs - s.ToMs)), moved}
	})
}

func writeTruncation(w io.Writer, shown, total int, things string) {
	if shown < total {
		printLine(w, "Showing %d of %d %s. Use --limit to see more.", shown, total, things)
	}
}

func writeLatencyEntries(w io.Writer, all *api.LatencyEntries) {
	if all.Mode == "off" {
		printLine(w, "Learning is off. Set geo.learn to observe or apply in the service document.")
	}
	if all.Total == 0 {
		printLine(w, "The learned table has no times for %s.", all.Client)
		return
	}
	var lines [][]any
	for i := range all.Entries {
		e := &all.Entries[i]
		area := orDash(e.Code)
		if e.Cell != 0 {
			area += fmt.Sprintf("#%d", e.Cell)
		}
		for _, t := range e.Times {
			lines = append(lines, []any{e.Client, e.Kind, area, locationLabel(t.Location), fmt.Sprintf("%.1f ms", t.Ms), t.Samples, age(t.Updated), locationUse(e, t.Location)})
		}
		// These locations matter even if they have not been measured.
		for _, id := range slices.Compact([]string{e.Default, e.Routed, e.Explore}) {
			if id != "" && !slices.ContainsFunc(e.Times, func(t api.LatencyTime) bool { return t.Location == id }) {
				lines = append(lines, []any{e.Client, e.Kind, area, locationLabel(id), "-", 0, "-", locationUse(e, id)})
			}
		}
	}
	rows(w, []any{"CLIENT", "KIND", "AREA", "LOCATION", "ROUND TRIP", "SAMPLES", "AGE", "USE"}, lines)
	writeTruncation(w, len(all.Entries), all.Total, "entries")
}

// locationUse describes how a location is used for the clients of an entry.
func locationUse(e *api.LatencyEntry, id string) string {
	switch {
	case id == e.Routed && e.Fixed:
		return "routed (set by geo.latency or geo.overrides)"
	case id == e.Routed && id == e.Default:
		return "routed (default)"
	case id == e.Routed:
		return "routed (learned)"
	case id == e.Explore:
		return "exploring"
	case id == e.Default:
		return "default"
	}
	return "-"
}

func writeAcceptedSamples(w io.Writer, s *api.AcceptedSamples) {
	for _, warning := range s.Warnings {
		printLine(w, "warning: %s", warning)
	}
	verb := "Accepted"
	if s.DryRun {
		verb = "Dry run: would accept"
	}
	printLine(w, "%s %s from %s to %s.", verb, api.Counted(s.Samples, "sample"), api.Counted(s.Clients, "client"), strings.Join(s.Locations, ", "))
	for _, note := range s.Notes {
		printLine(w, "%s", note)
	}
}
