package world

import (
	"slices"
	"testing"
	"time"
)

// lawfulRun returns a world in which region 0 of two goes dark, and the record of a cluster that handles it well.
// Each phase has one sample of each client, in the order of the regions.
func lawfulRun() (World, Record) {
	phase := func(firstState string, locations ...int) Phase {
		var p Phase
		for region, location := range locations {
			p.Samples = append(p.Samples, Sample{time.Minute, Client{region, IPv4}, location, true})
			states := map[string]string{"us": firstState, "eu": "up"}
			p.Statuses = append(p.Statuses, Status{Region: region, OK: firstState == "up", Services: []Service{{states}}})
			if firstState == "down" {
				p.Statuses[region].Causes = []Cause{{Locations: []string{"us"}}}
			}
		}
		return p
	}
	w := World{Method: Performance, Regions: 2, Network: Flat, Faults: []Fault{{Dark, 0}}}
	return w, Record{
		Locations: []string{"us", "eu"}, Failover: 45 * time.Second, Recovery: time.Minute,
		Before: phase("up", 0, 1), During: phase("down", 1, 1), After: phase("up", 0, 1),
		Trials: []Trial{{Command{1, []string{"location", "disable", "us"}}, phase("down", 1, 1).Samples}},
		Moved:  8 * time.Second, Reports: []Report{{1, []Incident{{[]string{"us"}, time.Second, 7 * time.Second}}}},
	}
}

func TestEachLawCanFail(t *testing.T) {
	t.Run("worlds", testWorldLaws)
	t.Run("exercises", testExerciseLaws)
}

func checkViolations(t *testing.T, name string, got []Violation, want Law) {
	t.Helper()
	otherLaw := slices.ContainsFunc(got, func(v Violation) bool { return v.Law != want })
	if otherLaw || len(got) == 0 && want != "" {
		t.Errorf("%s: got %v, want violations of %q only", name, got, want)
	}
}

func testWorldLaws(t *testing.T) {
	stay := func(r *Record) { r.During.Samples[0].Location, r.During.Samples[0].OK = 0, false }
	warn := func(r *Record) {
		r.Before.Statuses[1].Problems = []Problem{{Code: "failover_not_ready", Subject: "location/us"}}
	}
	failEarly := func(r *Record, region int) {
		r.During.Samples = append(r.During.Samples, Sample{time.Second, Client{region, IPv4}, 0, false})
	}
	relay := func(w *World, r *Record) {
		w.Gateways, w.Faults[0].Kind = true, AppDown
		r.During.Statuses[0].Services[0].Locations["us"] = "up"
	}
	tests := []struct {
		name   string
		change func(*World, *Record)
		want   Law
	}{
		{"lawful", func(*World, *Record) {}, ""},
		{"failure before detection", func(_ *World, r *Record) { failEarly(r, 0) }, ""},
		{"no failover", func(_ *World, r *Record) { stay(r) }, Served},
		{"relapse", func(_ *World, r *Record) {
			r.During.Samples = append(r.During.Samples, Sample{2 * time.Minute, Client{0, IPv4}, 0, false})
		}, Served},
		{"no late samples", func(_ *World, r *Record) { r.Failover = time.Hour }, Served},
		{"warning about an observable fault", func(_ *World, r *Record) { stay(r); warn(r) }, Served},
		{"unobservable fault", func(w *World, r *Record) { w.NoCertificates = true; stay(r) }, Served},
		{"unobservable fault with a warning", func(w *World, r *Record) { w.NoCertificates = true; stay(r); warn(r) }, ""},
		{"bystander fails", func(_ *World, r *Record) { failEarly(r, 1) }, NoHarm},
		{"healthy world moves", func(_ *World, r *Record) { r.Before.Samples[0].Location = 1 }, NoHarm},
		{"harmless fault moves", func(w *World, r *Record) {
			w.Faults[0].Kind, r.During.Statuses, r.Reports = DNSPort, r.Before.Statuses, nil
		}, NoHarm},
		{"dark shown up", func(_ *World, r *Record) { r.During.Statuses[1].Services[0].Locations["us"] = "up" }, Truth},
		{"relaying gateway shown up", relay, Truth},
		{"gateway that cannot relay shown up", func(w *World, r *Record) {
			relay(w, r)
			w.Faults = append(w.Faults, Fault{GossipPorts, 1})
		}, Truth},
		{"status ok", func(_ *World, r *Record) { r.During.Statuses[1].OK = true }, Truth},
		{"blame", func(_ *World, r *Record) { r.During.Statuses[1].Services[0].Locations["eu"] = "down" }, Truth},
		{"blame when cut off", func(_ *World, r *Record) { r.During.Statuses[0].Services[0].Locations["eu"] = "down" }, ""},
		{"no cause", func(_ *World, r *Record) { r.During.Statuses[1].Causes = nil }, Truth},
		{"wrong cause", func(_ *World, r *Record) { r.During.Statuses[1].Causes[0].Locations[0] = "eu" }, Truth},
		{"no incident", func(_ *World, r *Record) { r.Reports[0].Incidents = nil }, Truth},
		{"wrong incident", func(_ *World, r *Record) { r.Reports[0].Incidents[0].Locations[0] = "eu" }, Truth},
		{"wrong start", func(_ *World, r *Record) { r.Reports[0].Incidents[0].Began = 3 * time.Second }, Truth},
		{"wrong move", func(_ *World, r *Record) { r.Reports[0].Incidents[0].Moved = 0 }, Truth},
		{"false alert", func(_ *World, r *Record) {
			r.During.Statuses[1].Problems = []Problem{{Code: serviceFailing}}
		}, Truth},
		{"no status", func(_ *World, r *Record) { r.During.Statuses = nil }, Truth},
		{"harmful advice", func(_ *World, r *Record) { r.Trials[0].Samples[1].OK = false }, Truth},
		{"no return", func(_ *World, r *Record) { r.After.Samples[0].Location = 1 }, Recovery},
		{"still down", func(_ *World, r *Record) { r.After.Statuses[1].Services[0].Locations["us"] = "down" }, Recovery},
		{"lasting problem", func(_ *World, r *Record) {
			r.After.Statuses[0].Problems = []Problem{{Severity: "warning", Code: "isolated"}}
		}, Recovery},
	}
	for _, tt := range tests {
		w, r := lawfulRun()
		tt.change(&w, &r)
		checkViolations(t, tt.name, w.Judge(r), tt.want)
	}
}
