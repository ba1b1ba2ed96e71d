package playbook

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"meridian/routing"
)

func services(names ...routing.ProfileName) []routing.ProfileName { return names }

func example() *Playbook {
	return &Playbook{
		Name: "leave", From: "us", To: "eu", SingleActive: services("orders", "users"),
		Steps: []Step{
			{Kind: Move, Services: services("search")},
			{Kind: Approve},
			{Kind: Move, Services: services("images")},
			{Kind: Pause, Services: services("orders", "users")},
			{Kind: Call},
			{Kind: Move, Services: services("orders")},
			{Kind: Move, Services: services("users")},
		},
		Back: []Step{ // from the index 8
			{Kind: Pause, Services: services("orders")},
			{Kind: Move, Services: services("orders", "search")},
		},
	}
}

func at(second int) time.Time { return time.Unix(int64(second), 0) }

// entry returns an entry with a start and, unless it is running or waiting, an end.
func entry(turn int, node string, step int, status Status) Entry {
	e := Entry{Turn: turn, Node: node, Step: step, Status: status, Began: at(step)}
	if status != Running && status != Waiting {
		e.Ended = at(step + 1)
	}
	return e
}

func TestOrderOfEntries(t *testing.T) {
	early := entry(3, "a", 1, Done)
	early.Began, early.Ended = at(-100), at(-99)
	want := []Entry{
		entry(1, "b", 0, Done),
		entry(1, "b", 1, Waiting),
		// Two operators have begun the same turn.
		entry(2, "a", 1, Done),
		entry(2, "a", 2, Done),
		entry(2, "a", 3, Running),
		entry(2, "c", 1, Done),
		entry(2, "c", 2, Failed),
		entry(2, "a", 2, Aborted),
		entry(2, "b", 1, Aborted),
		early, // clocks do not order turns
	}
	for i := range want {
		for j := range want {
			if got := want[i].compare(&want[j]); (got < 0) != (i < j) || (got > 0) != (i > j) {
				t.Errorf("comparing entries %d and %d: got %d", i, j, got)
			}
		}
	}
	alarms := []Entry{entry(9, "c", 0, Alarm), entry(1, "a", 2, Alarm)}
	arrived := slices.Concat(want, alarms, []Entry{entry(9, "a", -1, Done), entry(9, "a", 10, Done)})
	random := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		random.Shuffle(len(arrived), reflect.Swapper(arrived))
		if r := NewRun(example(), false, arrived); !slices.Equal(r.Log, want) || !slices.Equal(r.Alarms, alarms) {
			t.Fatalf("after %v: got the log %v and the alarms %v", arrived, r.Log, r.Alarms)
		}
	}
	if r := NewRun(example(), false, alarms); r != nil {
		t.Errorf("with only alarms: got %v, want no run", r)
	}
}

// upTo returns a log in which all steps before the given one are done.
func upTo(step int, status Status, more ...Entry) (log []Entry) {
	for i := range step {
		log = append(log, entry(1, "a", i, Done))
	}
	return slices.Concat(log, []Entry{entry(1, "a", step, status)}, more)
}

func TestReversible(t *testing.T) {
	for _, c := range []struct {
		name           string
		log            []Entry
		heard, unheard bool
	}{
		{"a move before an approval", upTo(0, Running), true, true},
		{"an open approval", upTo(1, Waiting), true, true},
		{"an approval before a pause", upTo(1, Done), true, false},
		{"a move before a pause", upTo(2, Running), true, false},
		{"an abort before the pause began", upTo(2, Done, entry(2, "b", 3, Aborted)), true, false},
		{"a pause", upTo(3, Running), false, false},
		{"a failed pause", upTo(3, Failed), false, false},
		{"a pause that an abort has overtaken", upTo(3, Running, entry(2, "b", 0, Aborted)), false, false},
		{"the way back", upTo(1, Waiting, entry(2, "b", 7, Done)), false, false},
	} {
		r := NewRun(example(), false, c.log)
		if heard, unheard := r.Reversible(false), r.Reversible(true); heard != c.heard || unheard != c.unheard {
			t.Errorf("%s: got %t, and %t if a node is unheard; want %t and %t",
				c.name, heard, unheard, c.heard, c.unheard)
		}
		if NewRun(example(), true, c.log).Reversible(false) {
			t.Errorf("%s: a real loss is reversible", c.name)
		}
	}
	for _, s := range []Step{{Kind: Call}, {Kind: Move, Services: services("search", "orders")}} {
		p := example()
		if p.Steps = []Step{s}; NewRun(p, false, upTo(0, Failed)).Reversible(false) {
			t.Errorf("%v is reversible", s)
		}
	}
}

func TestPausedAt(t *testing.T) {
	for _, c := range []struct {
		name string
		log  []Entry
		step int
		want []routing.ProfileName
	}{
		{"before the pause", upTo(3, Running), 3, nil},
		{"after the pause", upTo(3, Done), 4, services("orders", "users")},
		{"after one move", upTo(5, Done), 6, services("users")},
		{"after both moves", upTo(6, Done), 7, nil},
		{"after a skipped pause", upTo(3, Failed, entry(2, "b", 3, Skipped)), 4, nil},
		{"after a skipped call", upTo(4, Failed, entry(2, "b", 4, Skipped)), 5, services("orders", "users")},
		{"turning back during the pause", upTo(4, Failed, entry(2, "b", 7, Done)), 8, nil},
		{"after the pause of the way back", upTo(8, Done), 9, services("orders")},
	} {
		if got := NewRun(example(), false, c.log).PausedAt(c.step); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestOpenCall(t *testing.T) {
	open := func(turn int, status Status) Entry {
		e := entry(turn, "a", 4, status)
		e.Open = true
		return e
	}
	tests := []struct {
		name          string
		log           []Entry
		unheard, want bool
	}{
		{"an error response", []Entry{entry(1, "a", 4, Failed)}, false, false},
		{"a timeout", []Entry{open(1, Failed)}, false, true},
		{"aborted during the call", []Entry{open(1, Running), entry(2, "b", 4, Aborted)}, false, true},
		{"a timeout, and then an error response", []Entry{open(1, Failed), entry(2, "a", 4, Failed)}, false, true},
		{"a timeout, and then success", []Entry{open(1, Failed), entry(2, "a", 4, Done)}, false, false},
		{"a timeout that was skipped", []Entry{open(1, Failed), entry(2, "a", 4, Skipped)}, false, false},
		{"lost before the call", []Entry{entry(1, "a", 2, Running)}, true, true},
		{"lost before the call, and aborted", []Entry{entry(1, "a", 2, Running), entry(2, "b", 2, Aborted)}, true, true},
		{"aborted before the call", []Entry{entry(1, "a", 2, Running), entry(2, "b", 2, Aborted)}, false, false},
		{"lost after the call", []Entry{entry(1, "a", 4, Done)}, true, false},
		{"lost before an approval", []Entry{entry(1, "a", 0, Running)}, true, false},
	}
	for _, test := range tests {
		inContact := map[bool][]string{false: {"a", "b"}, true: {"b"}}[test.unheard]
		if step, got := NewRun(example(), false, test.log).OpenCall(inContact); got != test.want || got && step != 4 {
			t.Errorf("%s: got %t at step %d, want %t", test.name, got, step, test.want)
		}
	}
}

// An earlier run may have moved a service that this one has not reached. It must stay until its step.
func TestEarlyWayBackHasNotReturnedServices(t *testing.T) {
	log := []Entry{entry(1, "a", 7, Done), entry(1, "a", 8, Running)}
	if r := NewRun(example(), false, log); r.Returned("search") || r.Away("search") {
		t.Errorf("before the move: got returned %t and away %t, want neither", r.Returned("search"), r.Away("search"))
	}
	if r := NewRun(example(), false, append(log, entry(1, "a", 9, Done))); !r.Returned("search") {
		t.Error("after the move: got not returned")
	}
}
