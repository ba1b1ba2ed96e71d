package members

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/internal/testing/clocktest"
	"meridian/routing"
)

func TestCandidates(t *testing.T) {
	type node struct {
		id                        cluster.NodeID
		place                     routing.LocationName
		uptime, silent            time.Duration
		unable, leaving, noReport bool
	}
	a, b := node{id: "a", place: "eu", uptime: time.Minute}, node{id: "b", place: "us", uptime: time.Hour}
	for name, tt := range map[string]struct {
		nodes           []node
		scope           routing.LocationName
		starting, joins bool
		want            string
	}{
		"longest-running first":    {nodes: []node{a, b}, want: "[b a]"},
		"tie":                      {nodes: []node{b, {id: "c", uptime: b.uptime}}, want: "[b c]"},
		"one location":             {nodes: []node{a, b}, scope: "eu", want: "[a]"},
		"empty location":           {nodes: []node{a, b}, scope: "jp", want: "[]"},
		"filter":                   {nodes: []node{a, {id: "c", unable: true}}, want: "[a]"},
		"late report":              {nodes: []node{a, {id: "c", uptime: time.Hour, silent: TakeoverAge - 1}}, want: "[c a]"},
		"takeover":                 {nodes: []node{a, {id: "c", uptime: time.Hour, silent: TakeoverAge}}, want: "[a]"},
		"no report":                {nodes: []node{a, {id: "c", noReport: true}}, want: "[a]"},
		"leaving owner":            {nodes: []node{a, {id: "c", uptime: time.Hour, leaving: true}}, want: "[c a]"},
		"start with all reports":   {nodes: []node{a, b}, starting: true, joins: true, want: "[b a]"},
		"start without a report":   {nodes: []node{a, {id: "c", noReport: true}}, starting: true, want: "[]"},
		"start with an old report": {nodes: []node{a, {id: "c", silent: ContactTime}}, starting: true, want: "[]"},
		"start after a node left":  {nodes: []node{a, {id: "c", leaving: true, noReport: true}}, starting: true, want: "[a]"},
		"standalone start":         {nodes: []node{a}, starting: true, want: "[a]"},
		"not joined yet":           {nodes: []node{a}, starting: true, joins: true, want: "[]"},
		"never joined":             {nodes: []node{a}, joins: true, want: "[a]"},
	} {
		clocktest.Bubble(t, func(t *testing.T) {
			var nodes []Registration
			now, reports := time.Now(), map[cluster.NodeID]Report{}
			for _, n := range tt.nodes {
				r := Registration{ID: n.id, Place: n.place, State: intent.Active}
				if n.leaving {
					r.State = intent.Leaving
				}
				nodes = append(nodes, r)
				if !n.noReport {
					reports[n.id] = Report{Started: now.Add(-n.uptime), Notifies: !n.unable, LastSeen: now.Add(-n.silent)}
				}
			}
			o := liveOwners{
				nodes: func() []Registration { return nodes }, reports: func() map[cluster.NodeID]Report { return reports },
				started: now.Add(-startupGrace), joins: tt.joins,
			}
			if tt.starting {
				o.started = o.started.Add(1)
			}
			for range 2 { // the order of the registry must not matter
				if got := fmt.Sprint(o.Candidates(tt.scope, func(_ Registration, r Report) bool { return r.Notifies })); got != tt.want {
					t.Errorf("%s: got %s, want %s", name, got, tt.want)
				}
				slices.Reverse(nodes)
			}
		})
	}
}
