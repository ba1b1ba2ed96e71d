package views

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/node/observe/latency"
	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/geo/rtt"
)

// fakeLearned is a learned table for one location. Clients in 2.0.0.0/8 are in Washington.
type fakeLearned struct {
	table     *rtt.Table
	priors    int // calls for networks
	posted    []*rtt.Batch
	failAfter int // batches; 0 never fails
}

func (f *fakeLearned) Table() *rtt.Table           { return f.table }
func (f *fakeLearned) State() latency.State        { return latency.State{} }
func (f *fakeLearned) Reset(context.Context) error { return nil }

func (f *fakeLearned) Conditions() (rtt.Conditions, bool) {
	return rtt.Conditions{Locations: []rtt.Location{{Name: "eu", Candidate: true}}, Prior: func(s rtt.Scope) rtt.Prior {
		if s.Network.IsValid() {
			f.priors++
		}
		if netip.MustParsePrefix("2.0.0.0/8").Contains(s.Network.Addr()) {
			s.Area.Code = "US-WA"
		}
		return rtt.Prior{Area: s.Area, Rank: []routing.LocationID{0}, Ms: []float64{30}}
	}}, true
}

func (f *fakeLearned) Post(_ context.Context, b *rtt.Batch) error {
	if f.failAfter > 0 && len(f.posted) == f.failAfter {
		return errors.New("the learner is gone")
	}
	f.posted = append(f.posted, b)
	return nil
}

func (f *fakeLearned) view() *Latency {
	live := &snapshot.Live{Folding: &snapshot.Folding{Generation: &snapshot.Generation{Service: &configs.Service{
		Names: routing.LocationNames{"eu": "eu"}, Learning: configs.Learning{Mode: configs.LearnObserve},
	}}}}
	return NewLatency("n1", func() (*snapshot.Live, error) { return live, nil }, f)
}

func measuredNetwork(network string, traffic float64) rtt.Entry {
	return rtt.Entry{Scope: rtt.Scope{Network: netip.MustParsePrefix(network)}, Traffic: traffic, Times: []rtt.Estimate{{Location: "eu", Ms: 20, Samples: 5}}}
}

func TestLatencySummaryIsCached(t *testing.T) {
	f := &fakeLearned{table: rtt.NewTable([]rtt.Entry{measuredNetwork("2.0.0.0/24", 1)})}
	v := f.view()
	for range 3 {
		got, err := v.Latency(t.Context())
		if err != nil || f.priors != 1 || got.Countries[0].Code != "US" || got.Countries[0].Source != "measured" || got.Countries[1].Source != "estimated" {
			t.Fatalf("got %v after %d passes, and countries %+v; want one pass and US measured", err, f.priors, got.Countries[:2])
		}
	}
	f.table = nil
	if got, _ := v.Latency(t.Context()); got.Networks != 0 {
		t.Errorf("after a new table: got %d networks, want 0", got.Networks)
	}
}

func TestLatencyEntries(t *testing.T) {
	area := rtt.Entry{Scope: rtt.Scope{Area: rtt.Area{Code: "US-WA"}}, Kind: rtt.KindArea, Traffic: 3}
	f := &fakeLearned{table: rtt.NewTable([]rtt.Entry{measuredNetwork("2.0.0.0/24", 1), measuredNetwork("2.0.1.0/24", 2), measuredNetwork("3.0.0.0/24", 9), area})}
	for client, want := range map[string][]string{
		"2.0.0.7":    {"2.0.0.0/24", "US-WA"},
		"2.0.9.7":    {"US-WA"},
		"2.0.0.0/16": {"US-WA", "2.0.1.0/24", "2.0.0.0/24"},
		"us":         {"US-WA", "2.0.1.0/24", "2.0.0.0/24"},
		"DE":         nil,
		"":           {"3.0.0.0/24", "US-WA", "2.0.1.0/24"}, // of 4
	} {
		found, err := f.view().LatencyEntries(t.Context(), client, 3)
		var got []string
		for _, e := range found.Entries {
			got = append(got, e.Client)
		}
		if err != nil || !slices.Equal(got, want) || (found.Total == 4) != (client == "") {
			t.Errorf("%q: got %q of %d, %v, want %q", client, got, found.Total, err, want)
		}
	}
}

// TestAddSamplesInBatches posts more networks of one IPv6 /32 than a batch accepts.
func TestAddSamplesInBatches(t *testing.T) {
	const networks = 40_000
	var csv []byte
	for i := range networks {
		csv = fmt.Appendf(csv, "2001:db8:%x::1,eu,20\n", i)
	}
	f := &fakeLearned{}
	_, err := f.view().AddSamples(t.Context(), "s.csv", append(slices.Clip(csv), "DE,mars,1"...), false)
	if fault, _ := errors.AsType[*api.Error](err); fault == nil || fault.Kind != api.Invalid || len(f.posted) > 0 {
		t.Errorf("error in the last row: got %v and %d batches, want nothing added", err, len(f.posted))
	}

	got, err := f.view().AddSamples(t.Context(), "s.csv", csv, false)
	records := 0
	for _, b := range f.posted {
		records += b.Len()
	}
	if err != nil || got.Samples != networks || got.Clients != networks || records != networks || len(f.posted) < 2 {
		t.Fatalf("got %+v, %v, and %d records in %d batches; want %d in several", got, err, records, len(f.posted), networks)
	}

	want := fmt.Sprintf("the first %d of %d samples were added", f.posted[0].Len(), networks)
	if _, err := (&fakeLearned{failAfter: 1}).view().AddSamples(t.Context(), "s.csv", csv, false); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("second batch fails: got %v, want %q", err, want)
	}
}
