package workload

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/internal/testing/longtest"
	"meridian/internal/testing/world"
)

// move sends the requests of a home to another region in a period, which is in seconds. If the region is the home
// itself, they go to its second member.
type move struct{ home, to, from, until int }

func (m move) covers(at time.Duration) bool {
	return at >= time.Duration(m.from)*time.Second && at < time.Duration(m.until)*time.Second
}

// fakeSteering makes fixed moves, and warns while they last.
type fakeSteering struct {
	moves   []move
	byDNS   bool // DNS makes the moves, instead of the gateways
	silent  bool // the status has no warnings
	warning move // a period with a warning but no move
}

// destination returns the region that serves the requests of a home, and whether they are moved.
func (s fakeSteering) destination(home int, at time.Duration) (_ int, moved bool) {
	for _, m := range s.moves {
		if m.home == home && m.covers(at) {
			return m.to, true
		}
	}
	return home, false
}

func (s fakeSteering) statuses(w World, at time.Duration) (all []world.Status) {
	problem := world.Problem{Severity: "info", Code: "moved"}
	if !s.silent && slices.ContainsFunc(s.moves, func(m move) bool { return m.covers(at) }) || s.warning.covers(at) {
		problem.Severity = "warning"
	}
	for region := range w.Regions {
		all = append(all, world.Status{Region: region, Problems: []world.Problem{problem}})
	}
	return all
}

// simulate runs a world without a cluster.
func simulate(w World, s fakeSteering) *Record {
	r, random := w.NewRecord(nil), rand.New(rand.NewPCG(w.Seed, 0))
	var apps []*Application
	var requests []Request
	for region := range w.Regions {
		apps = append(apps, w.Application(region))
		schedule := w.Schedule(region)
		for next := schedule.Next(); next.At < w.Repair()+2*recoveryLimit; next = schedule.Next() {
			requests = append(requests, next)
		}
	}
	slices.SortFunc(requests, func(a, b Request) int { return int(a.At - b.At) })
	for _, request := range requests {
		for request.At >= r.End+5*time.Second {
			r.End += 5 * time.Second
			if r.AddStatuses(r.End, s.statuses(w, r.End)); w.Finished(r) {
				return r
			}
		}
		request.Home = w.Home(request.Region, random.IntN(len(w.Regions)))
		result := Result{Gateway: request.Home, Member: random.IntN(w.Members)}
		var moved bool
		if result.Backend, moved = s.destination(request.Home, request.At); moved && result.Backend == request.Home {
			result.Member = 1
		}
		if s.byDNS {
			result.Gateway = result.Backend
			request.Home = w.Home(request.Region, result.Gateway)
		}
		response := apps[result.Backend].Respond(request.At, result.Member, request)
		if result.Expired = response.Delay > request.Timeout(); !result.Expired {
			result.Status, result.Hit = response.Status, response.Hit
		}
		r.AddAnswer(request.At, request.Home, result.Gateway)
		r.AddResult(request, result)
	}
	return r
}

func TestEachLawCanFail(t *testing.T) {
	longtest.MarkUnlessRace(t)
	moves := func(moves ...move) fakeSteering { return fakeSteering{moves: moves} }
	byDNS := func(m move) fakeSteering { return fakeSteering{moves: []move{m}, byDNS: true} }
	timely, toMember := move{0, 1, 50, 170}, move{0, 0, 50, 170}
	failing, weighted := plainWorld(Uniform, Errors), plainWorld(Uniform, Errors)
	weighted.Method = world.Weighted
	limited := func(incident Incident) World {
		w := plainWorld(Shedding, incident)
		w.Regions[0].Capacity, w.Regions[1].Capacity, w.Regions[2].Capacity = 15, 15, 50
		return w
	}
	tests := []struct {
		name     string
		world    World
		steering fakeSteering
		want     string // a part of one of the violations, or empty if there must be none
	}{
		{"timely move", failing, moves(timely), ""},
		{"timely move by DNS", weighted, byDNS(timely), ""},
		{"no move", failing, moves(), "served: affected region 0"},
		{"no move with Weighted", weighted, moves(), "served: affected region 0"},
		{"late move", failing, moves(move{0, 1, 65, 170}), "served: affected region 0"},
		{"hang", plainWorld(LongPolls, Hang), moves(), "served: affected region 0"},
		{"some errors", plainWorld(Uniform, SomeErrors), moves(), "served: affected region 0"},
		{"slow region is left", plainWorld(Uniform, Slow), moves(timely), ""},
		{"slow region is kept", plainWorld(Uniform, Slow), moves(), "requests stayed"},
		{"third region", plainWorld(Uniform, NeighboursFail), moves(move{0, 2, 70, 170}, move{1, 2, 70, 170}), ""},
		{"neighbours swap", plainWorld(Uniform, NeighboursFail), moves(timely, move{1, 0, 50, 170}), "served: "},
		{"member is avoided", plainWorld(Sessions, MemberFails), moves(toMember), ""},
		{"member is kept", plainWorld(Sessions, MemberFails), moves(), "served: affected region 0"},
		{"cache is left alone", plainWorld(Caches, EmptiedCache), moves(), ""},
		{"cache stays cold", plainWorld(Caches, EmptiedCache), moves(timely), "served: affected region 0: the cache"},
		{"overload is spread", limited(Overload), moves(move{0, 2, 40, 170}), ""},
		{"survivor refuses", limited(Overload), moves(timely), "served: the survivors refused"},

		{"move to a region with room", limited(Errors), moves(move{0, 2, 50, 170}), ""},
		{"bystander is overloaded", limited(Errors), moves(timely), "no harm: unaffected region 1: "},
		{"bystander fails", plainWorld(Uniform, NotFound), moves(move{1, 0, 50, 55}), "no harm: unaffected region 1: "},
		{"bystander moves", failing, moves(timely, move{2, 1, 60, 61}), "no harm: unaffected region 2, from"},
		{"small experiment", plainWorld(Sessions, SomeErrors), moves(move{0, 1, 50, 55}), ""},
		{"sessions are lost", plainWorld(Sessions, SomeErrors), moves(timely), "no harm: affected region 0: "},
		{"move before the incident", failing, moves(move{0, 1, 10, 11}, timely), "no harm: affected region 0, from"},
		{"healthy world moves", plainWorld(RemoteWrites, None), moves(move{1, 0, 50, 51}), "no harm: unaffected"},
		{"healthy member is avoided", plainWorld(Uniform, None), moves(move{0, 0, 0, 170}), "member 0 got too few"},
		{"new mix is tried elsewhere", plainWorld(Uniform, MixChanges), moves(move{0, 1, 50, 53}), ""},
		{"new mix is moved", plainWorld(Uniform, MixChanges), moves(timely), "only the mix changed"},
		{"common failure is reported", plainWorld(Uniform, AllFail), fakeSteering{warning: timely}, ""},
		{"common failure moves", plainWorld(Uniform, AllFail), moves(timely), "no harm: affected region 0, from"},

		{"common failure is hidden", plainWorld(Uniform, AllFail), moves(), "truth: node 0 had no warning"},
		{"silent move", failing, fakeSteering{moves: []move{timely}, silent: true}, "truth: "},
		{"silent move by DNS", failing, fakeSteering{moves: []move{timely}, byDNS: true, silent: true}, "truth: "},
		{"silent pool", plainWorld(Uniform, MemberFails), fakeSteering{moves: []move{toMember}, silent: true}, "truth: "},

		{"slow return", failing, moves(move{0, 1, 50, 450}), ""},
		{"late return", failing, moves(move{0, 1, 50, 480}), "recovery: affected region 0"},
		{"no return in DNS", weighted, byDNS(move{0, 1, 50, 9999}), "DNS answers"},
		{"no return of a member", plainWorld(Uniform, MemberFails), moves(move{0, 0, 50, 9999}), "recovery: affected"},
		{"no return in near silence", plainWorld(NearSilence, Errors), moves(move{0, 1, 50, 9999}), "recovery: affected"},
		{"lasting warning", failing, fakeSteering{moves: []move{timely}, warning: move{until: 9999}}, "still reports"},
	}
	for _, tt := range tests {
		got := tt.world.Judge(simulate(tt.world, tt.steering), simulate(tt.world, fakeSteering{}))
		wanted := func(v world.Violation) bool { return strings.Contains(v.String(), tt.want) }
		if slices.ContainsFunc(got, wanted) != (tt.want != "") {
			t.Errorf("%s: got %v, want %q", tt.name, got, tt.want)
		}
	}
}

func TestMissingObservationsAreViolations(t *testing.T) {
	w := plainWorld(Uniform, Errors)
	got := w.Judge(w.NewRecord(nil), nil)
	for _, law := range []world.Law{world.NoHarm, world.Truth, world.Recovery} {
		if !slices.ContainsFunc(got, func(v world.Violation) bool { return v.Law == law }) {
			t.Errorf("got %v, want a violation of %q", got, law)
		}
	}
}
