package observer

import (
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/cluster"
	"meridian/healthprobe"
	"meridian/node/base/members"
	"meridian/node/state/publisher"
	"meridian/routing"
)

// TestInTouch checks that a node is connected while it reaches a majority of locations, each of
// which counts once.
func TestInTouch(t *testing.T) {
	at := func(id cluster.NodeID, location routing.LocationName) members.Registration {
		return members.Registration{ID: id, Place: location}
	}
	three := []members.Registration{at("a", "us"), at("b", "eu"), at("c", "jp")}
	soon, late := members.ContactTime/2, 2*members.ContactTime
	tests := []struct {
		name  string
		nodes []members.Registration
		ages  map[cluster.NodeID]time.Duration
		want  bool
	}{
		{"nobody is registered", nil, nil, true},
		{"alone in the registry", three[:1], nil, true},
		{"one of two others", three, map[cluster.NodeID]time.Duration{"b": soon}, true},
		{"none of two others", three, map[cluster.NodeID]time.Duration{"b": late, "c": members.ContactTime}, false},
		{"half of two", three[:2], map[cluster.NodeID]time.Duration{"b": late}, false},
		{"many nodes of one location", append(three, at("d", "eu"), at("e", "eu")), map[cluster.NodeID]time.Duration{"d": soon}, true},
		{"its own neighbours do not help", append(three, at("f", "us")), map[cluster.NodeID]time.Duration{"f": soon}, false},
		{"half of four", append(three, at("g", "br")), map[cluster.NodeID]time.Duration{"b": soon}, false},
	}
	for _, tt := range tests {
		if got := inTouch("us", tt.nodes, tt.ages); got != tt.want {
			t.Errorf("%s: got %v, want %v", tt.name, got, tt.want)
		}
	}
}

// TestFormerVoters checks that a former voter's report is removed once, and treated as new when the
// node votes again.
func TestFormerVoters(t *testing.T) {
	ob := &Observer{newest: map[string]peerRow{}}
	p, err := publisher.New(publisher.Options{Logger: slog.New(slog.DiscardHandler), Registerer: prometheus.NewRegistry()})
	if err != nil {
		t.Fatal(err)
	}
	p.Start(publisher.Hooks{})
	defer p.Stop()
	rows := []publisher.ObserverRow{}
	for i, id := range []cluster.NodeID{"a", "b"} {
		key := healthprobe.PartOf(string(id), i)
		ob.newest[key] = peerRow{version: cluster.Version{Major: 1, Minor: 1}}
		rows = append(rows, publisher.ObserverRow{Row: healthprobe.Row{Observer: key, Location: "us", Boot: 1, N: 1}, At: time.Now()})
	}
	p.ObservePeers(rows, nil)
	gone := ob.withdrawn(map[cluster.NodeID]routing.LocationName{"a": "us"})
	if want := []string{rows[1].Row.Observer}; !slices.Equal(gone, want) {
		t.Fatalf("got %q withdrawn, want %q", gone, want)
	}
	p.ObservePeers(nil, gone)
	p.ObserveLocal(healthprobe.Row{Observer: "self", Location: "us"}, func(q *healthprobe.Quorum) {
		for i, want := range []bool{false, true} {
			if news, err := q.Receive(time.Now(), rows[i].Row); news != want || err != nil {
				t.Errorf("row of %s received again: got news %v, %v, want %v", rows[i].Row.Observer, news, err, want)
			}
		}
	})
	p.Flush()
	if again := ob.withdrawn(map[cluster.NodeID]routing.LocationName{"a": "us"}); len(again) > 0 {
		t.Errorf("got %q withdrawn again", again)
	}
}
