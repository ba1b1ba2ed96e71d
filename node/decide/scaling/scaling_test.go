package scaling

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/internal/autoscale"
	"meridian/internal/network/outgoing"
	"meridian/internal/testing/clocktest"
	"meridian/node/base/members"
	"meridian/node/base/members/nodereport"
	"meridian/node/nodetest"
	"meridian/node/state/publisher"
	"meridian/routing"
)

// TestHistoryIsBounded checks that a scaling request carries as many recent changes as fit in a
// valid override.
func TestHistoryIsBounded(t *testing.T) {
	for name, why := range map[string]string{"short": "Capacity is 82 %", "long": strings.Repeat("<💥>", 60), "none": ""} {
		var last *request
		for i := range 2 * maxChanges {
			c, err := command("westus2", i, i+1, cooldowns{SinceAction: new(time.Hour)}, "autoscale", sanitizeReason(why), last.history(false))
			if err == nil {
				err = c.Validate()
			}
			if err != nil {
				t.Fatalf("%s: order %d: %v", name, i, err)
			}
			last = &request{By: c.By, Reason: c.Reason, to: i + 1}
			if err := json.Unmarshal(c.Detail, &last.detail); err != nil {
				t.Fatal(err)
			}
		}
		got := last.changes()
		if len(got) > maxChanges || len(got) < 10 || got[0].To != 2*maxChanges || got[1].To != got[0].From {
			t.Errorf("%s: got %d changes, the latest %+v, want at most %d without a gap", name, len(got), got[:2], maxChanges)
		}
		if *last.SinceAction != time.Hour {
			t.Errorf("%s: got the last action %v ago, want 1h", name, *last.SinceAction)
		}
	}
}

// TestLargestOrder checks that the largest request that a setting allows is valid.
func TestLargestOrder(t *testing.T) {
	c, err := command("westus2", 1, autoscale.MaxUnits, cooldowns{}, "autoscale", "", nil)
	if err == nil {
		err = c.Validate()
	}
	if err != nil {
		t.Errorf("%d units: %v", autoscale.MaxUnits, err)
	}
}

func TestSentence(t *testing.T) {
	for text, want := range map[string]string{
		"Capacity is 82 %": "Capacity is 82 %", "a\nb\x00c": "a b c", "\xff": "?", strings.Repeat("é", 300): strings.Repeat("é", 250),
	} {
		if got := sanitizeReason(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

// TestWants checks which rule results become scaling requests.
func TestWants(t *testing.T) {
	order := func(to int) *request { return &request{to: to} }
	for name, test := range map[string]struct {
		units, present    int
		waits             string
		last              *request
		open, fresh, want bool
	}{
		"the first":                        {3, 2, "", nil, false, false, true},
		"as it is":                         {2, 2, "", nil, false, false, false},
		"while they wait":                  {3, 2, "disabled", nil, false, false, false},
		"another number":                   {3, 2, "", order(2), false, true, true},
		"another than what cannot be done": {3, 2, "", order(9), true, false, true},
		"the same, still open":             {3, 2, "", order(3), true, false, false},
		"the same, carried out just now":   {3, 2, "", order(3), false, true, false},
		"the same, changed by others":      {3, 2, "", order(3), false, false, true},
	} {
		f := &evaluation{Units: test.units, present: test.present, suspended: test.waits}
		if got := f.wantsChange(test.last, test.open, test.fresh); got != test.want {
			t.Errorf("%s: got %t, want %t", name, got, test.want)
		}
	}
	if (*evaluation)(nil).wantsChange(nil, false, false) {
		t.Error("without a setting: got an order")
	}
}

// TestCounted checks that the driver's unit count is used, unless it is unknown, or zero while
// gateways run. In those cases the recently reporting gateways are counted.
func TestCounted(t *testing.T) {
	now := time.Now()
	gateway := intent.Node{State: intent.Active, Roles: []string{intent.RoleGateway}}
	r := roster{
		nodes:   []members.Registration{{ID: "a", Place: "eu", Node: gateway}, {ID: "b", Place: "eu", Node: gateway}},
		reports: map[cluster.NodeID]members.Report{"a": {LastSeen: now}, "b": {LastSeen: now.Add(-startTime)}},
		now:     now,
	}
	for _, test := range []struct {
		place  routing.LocationName
		units  int
		known  bool
		want   int
		refuse bool
	}{{"eu", 4, true, 4, false}, {"eu", 0, true, 0, true}, {"us", 0, true, 0, false}, {"eu", 0, false, 1, false}} {
		got, err := r.unitCount(test.place, test.units, test.known, nil)
		if got != test.want || (err != nil) != test.refuse {
			t.Errorf("%+v: got %d, %v", test, got, err)
		}
	}
}

// TestRemarks checks that a manual request gets a note if the limits or a current rule will change
// its count.
func TestRemarks(t *testing.T) {
	now := time.Date(2026, 5, 4, 12, 0, 0, 0, time.UTC)
	series := autoscale.Series{Metric: autoscale.Capacity, Grain: time.Minute}
	profile := autoscale.Profile{Name: "default", Minimum: 1, Maximum: 4, Default: 1, Rules: []autoscale.Rule{{
		Series: series, Window: time.Minute, Operator: autoscale.LessThan, Threshold: 35,
		Action: autoscale.Action{Direction: autoscale.Decrease, Value: 1, Cooldown: time.Hour},
	}}}
	f := &evaluation{profile: &profile, in: autoscale.Input{
		Setting: &autoscale.Setting{Name: "gateways", Profiles: []autoscale.Profile{profile}}, Units: 1, Now: now, State: autoscale.State{LastAction: now},
		Samples: autoscale.Samples{series: {{Start: now.Add(-time.Minute), Sum: 20, Min: 20, Max: 20, Count: 1}}},
	}}
	s := &Scaler{evaluation: f}
	for name, test := range map[string]struct {
		units int
		waits string
		acted time.Time
		want  string
	}{
		"a rule":             {3, "", time.Time{}, "autoscale will change this number immediately: from 3 to 2 units: Capacity (average of 1m) is 20, below 35"},
		"after the cooldown": {3, "", now.Add(-59 * time.Minute), "autoscale will change this number after the cooldown, at 12:01:00Z: from 3 to 2"},
		"the minimum":        {1, "", time.Time{}, ""},
		"a limit":            {5, "", time.Time{}, "profile default allows 1 to 4 units"},
		"rules that wait":    {3, "disabled", time.Time{}, ""},
	} {
		f.suspended = test.waits
		got := strings.Join(autoscaleNotes("gateways", s.localEvaluation(test.units), test.units, autoscale.State{LastAction: test.acted}, now), "\n")
		if !strings.HasPrefix(got, test.want) || (got == "") != (test.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

// TestFull: a location at its maximum needs more units while a rule asks for them.
func TestFull(t *testing.T) {
	profile := &autoscale.Profile{Maximum: 4, Rules: []autoscale.Rule{{}, {Action: autoscale.Action{Direction: autoscale.Decrease}}}}
	for name, test := range map[string]struct {
		present  int
		waits    string
		out, in  bool
		wantFull bool
	}{
		"asks for more":        {4, "", true, false, true},
		"asks for fewer":       {4, "", false, true, false},
		"may have more":        {3, "", true, false, false},
		"while the rules wait": {4, "disabled", true, false, false},
	} {
		f := &evaluation{present: test.present, suspended: test.waits, profile: profile}
		f.Readings = []autoscale.Reading{{Fires: test.out}, {Fires: test.in}}
		if got := f.atMaximum(); got != test.wantFull {
			t.Errorf("%s: got %t, want %t", name, got, test.wantFull)
		}
	}
}

// TestSuspended checks that an action is canceled when its node resumes from suspension.
func TestSuspended(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		f := nodetest.New(t)
		s := &Scaler{opts: Options{Location: "westus2", Group: f.Group, Snapshots: f.Publisher(t, twoLocations, publisher.Hooks{})}}
		ctx, release := s.actionContext(intent.ID{})
		defer release()
		time.Sleep(time.Hour)
		if ctx.Err() != nil {
			t.Fatalf("while it runs: got %v, want the action to go on", context.Cause(ctx))
		}
		f.Group.RunningSince(time.Now().Add(-members.TakeoverAge)) // it has not run since then
		time.Sleep(pollEvery)
		if <-ctx.Done(); !errors.Is(context.Cause(ctx), errSuspended) {
			t.Errorf("got %v, want %v", context.Cause(ctx), errSuspended)
		}
	})
}

// TestSupersededRequest checks that a node that missed a newer request does not execute an older one. A
// request made with knowledge of the newer one takes precedence, despite clock skew.
func TestSupersededRequest(t *testing.T) {
	id := func(n intent.Time) intent.ID { return intent.ID{Time: n, Node: "a"} }
	r := roster{
		nodes:   []members.Registration{{ID: "a", Place: "eu"}, {ID: "b", Place: "us"}},
		reports: map[cluster.NodeID]members.Report{"a": {Report: nodereport.Report{Scaling: &nodereport.Scaling{Applied: id(5)}}}, "b": {}},
	}
	for _, test := range []struct {
		time intent.Time
		seen intent.Seen
		want bool
	}{{4, nil, true}, {4, intent.Seen{"a": 3}, true}, {4, intent.Seen{"a": 5}, false}, {5, nil, false}, {6, nil, false}} {
		o := &request{ID: id(test.time), Seen: test.seen}
		if got := r.superseded("eu", o); got != test.want || r.superseded("us", o) {
			t.Errorf("order %d that knows %v, after 5 was carried out: got %t, want %t, and nothing elsewhere", test.time, test.seen, got, test.want)
		}
	}
}

// TestPauseAfter checks that retries back off, or follow the delay that the server asks for.
func TestPauseAfter(t *testing.T) {
	down := errors.New("quota exceeded")
	for _, test := range []struct {
		err    error
		before int
		want   time.Duration
	}{
		{down, 0, time.Second},
		{down, 3, 8 * time.Second},
		{down, 50, 5 * time.Minute},
		{&outgoing.Busy{Err: down, After: 20 * time.Minute}, 0, 20 * time.Minute},
		{fmt.Errorf("counting units: %w", &outgoing.Busy{Err: down, After: 2 * time.Second}), 50, 2 * time.Second},
		{&outgoing.Busy{Err: down, After: 9 * time.Hour}, 0, time.Hour},
	} {
		if got := retryDelay(test.err, test.before); got != test.want {
			t.Errorf("%v after %d others: got %v, want %v", test.err, test.before, got, test.want)
		}
	}
}

// TestActing checks that the longest-running node that has a driver and sends reports does the
// scaling. The smallest ID breaks ties.
func TestActing(t *testing.T) {
	now := time.Now()
	node := func(id string, place routing.LocationName, state intent.NodeState) members.Registration {
		return members.Registration{ID: cluster.NodeID(id), Place: place, Name: id, State: state, Roles: []string{intent.RoleGateway}}
	}
	report := func(driver bool, runs, age time.Duration) members.Report {
		out := members.Report{
			LastSeen: now.Add(-age),
			Started:  now.Add(-runs),
		}
		if driver {
			out.Scaling = &nodereport.Scaling{Driver: "command"}
		}
		return out
	}
	r := roster{
		nodes: []members.Registration{
			node("a", "eu", intent.Active), node("b", "eu", intent.Active), node("c", "eu", intent.Active), node("d", "eu", intent.Leaving),
			node("e", "us", intent.Active), node("h", "uk", intent.Leaving), node("f", "eu", intent.Active), node("g", "jp", intent.Active),
		},
		reports: map[cluster.NodeID]members.Report{
			"a": report(true, time.Hour, 0), "b": report(true, 2*time.Hour, 0), "c": report(true, 2*time.Hour, 0), "d": report(true, time.Minute, 0),
			"e": report(false, 0, 0), "f": report(true, 9*time.Hour, members.TakeoverAge), "g": report(true, time.Hour, members.TakeoverAge), "h": report(true, time.Hour, 0),
		},
		now: now,
	}
	for place, want := range map[routing.LocationName]string{"eu": "b", "us": "", "uk": "h", "jp": "", "nowhere": ""} {
		n, known := r.acting(place)
		if n.Name != want || known != (want != "") {
			t.Errorf("%s: got %q, %t, want %q", place, n.Name, known, want)
		}
		if _, err := r.requireActing(place); (err == nil) != known {
			t.Errorf("%s: got error %v, want one where nobody acts", place, err)
		}
	}
	r.began = now.Add(time.Nanosecond)
	if r.complete("us") {
		t.Error("reports from before this node was suspended: got them complete")
	}
	r.began = time.Time{}
	for place, want := range map[routing.LocationName]bool{"eu": false, "us": true, "jp": false, "nowhere": true} {
		if got := r.complete(place); got != want {
			t.Errorf("%s: all reports arrive: got %t, want %t", place, got, want)
		}
	}
	if got := r.gateways("eu"); got != 4 {
		t.Errorf("gateways: got %d, want the 4 that do not leave", got)
	}
}

// TestWaitsForPeerReports checks that a starting node waits for its peers' reports, including that of a peer
// that was leaving when it stopped.
func TestWaitsForPeerReports(t *testing.T) {
	now := time.Now()
	node := func(id cluster.NodeID, place routing.LocationName, state intent.NodeState) members.Registration {
		return members.Registration{ID: id, Place: place, State: state}
	}
	self, far := node("self", "eu", intent.Active), node("far", "us", intent.Active)
	leaving, active := node("near", "eu", intent.Leaving), node("near", "eu", intent.Active)
	for _, test := range []struct {
		name           string
		heard, unheard []members.Registration
		runs           time.Duration
		want           bool
	}{
		{"alone", nil, nil, time.Second, true},
		{"one location, nobody heard", nil, []members.Registration{leaving}, time.Second, false},
		{"two locations, nobody heard", nil, []members.Registration{leaving, far}, time.Second, false},
		{"most are heard, and it still leaves", []members.Registration{far}, []members.Registration{leaving}, time.Second, true},
		{"most are heard, and it is back", []members.Registration{far}, []members.Registration{active}, time.Second, false},
		{"waited long enough", nil, []members.Registration{active, far}, settleTime, true},
	} {
		r := roster{nodes: append(test.heard, self), reports: map[cluster.NodeID]members.Report{}, now: now, began: now.Add(-test.runs)}
		for _, n := range r.nodes {
			r.reports[n.ID] = members.Report{LastSeen: now}
		}
		r.nodes = append(r.nodes, test.unheard...)
		if got := r.informed("eu"); got != test.want {
			t.Errorf("%s: got %t, want %t", test.name, got, test.want)
		}
	}
}

// TestLacking: a metric that is missing for a moment is no problem.
func TestLacking(t *testing.T) {
	begin := time.Now()
	var last *evaluation
	for _, step := range []struct {
		after   time.Duration
		missing bool
		want    bool
	}{{0, true, false}, {9 * time.Second, true, false}, {10 * time.Second, true, true}, {11 * time.Second, false, false}, {12 * time.Second, true, false}} {
		f := &evaluation{at: begin.Add(step.after)}
		f.Readings = []autoscale.Reading{{Missing: step.missing}}
		f.trackMissing(last)
		if got := f.metricMissing(f.at); got != step.want {
			t.Errorf("after %v: got %t, want %t", step.after, got, step.want)
		}
		last = f
	}
}
