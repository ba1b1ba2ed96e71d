package integration

import (
	"encoding/binary"
	"os"
	"testing"
	"time"

	"meridian/cluster/intent"
	"meridian/internal/testing/clocktest"
	"meridian/node"
	"meridian/node/base/overridetable"
	"meridian/node/nodetest"
)

// TestClockSetBackBeforeStart starts a node whose clock is behind that of its last run. Its new
// registration must replace its leave announcement, whether it has stored that announcement or only
// its peers have.
func TestClockSetBackBeforeStart(t *testing.T) {
	w := newNodeDir(t, plain("192.0.2.1"))
	n := w.start(t, nil)
	id := string(n.Base.Members.ID())
	state := func() intent.NodeState { return n.Base.Registrations.Of(id)[0].Value.State }

	gone := n.Base.Registrations.Of(id)[0].Value.Node
	gone.State = intent.Left
	body := must[[]byte](t)(gone.Encode())
	later := n.Base.Registrations.Any.NextVersion()

	for _, from := range []struct {
		name    string
		receive func(message []byte)
	}{
		{"this node's disk", func(message []byte) {
			must[bool](t)(n.Base.Registrations.Ledger.Merge(message))
			n.Base.Self.Register()
		}},
		{"other nodes", func(message []byte) { must[any](t)(nil, n.Base.Registrations.Any.Receive([][]byte{message})) }},
	} {
		later.Major += uint64(time.Hour)
		from.receive(nodetest.Signed(t, nodetest.IdentityIn(t, n.Base.Files), n.Base.Registrations.Any.Kind, id, later, body))
		wait(t, "the node is registered as active again, after a farewell from "+from.name, func() bool {
			return state() == intent.Active && later.Less(n.Base.Registrations.Of(id)[0].Record.Version)
		})
	}
}

// TestReturnAfterDays checks that a node that returns soon keeps its registration, and registers
// anew after more than a day.
func TestReturnAfterDays(t *testing.T) {
	w := newNodeDir(t, plain("192.0.2.1"))
	n := w.start(t, nil)
	r := n.Base.Registrations
	own := func() intent.Node { return r.Of(string(r.Any.ID()))[0].Value.Node }
	for _, away := range []time.Duration{23 * time.Hour, 25 * time.Hour} {
		before := own()
		gone := before
		gone.State = intent.Leaving
		message := nodetest.Signed(t, nodetest.IdentityIn(t, n.Base.Files), r.Any.Kind, string(r.Any.ID()), r.Any.NextVersion(),
			must[[]byte](t)(gone.Encode()))
		aged := append(binary.AppendUvarint(nil, uint64(away/time.Millisecond)), message[1:]...) // the age is before the record
		if changed, err := r.Ledger.Merge(aged); !changed || err != nil || own().State != intent.Leaving {
			t.Fatalf("got %v, %v, want the farewell held", changed, err)
		}
		n.Base.Self.Register()
		if got := own(); got.State != intent.Active || (got.Registered != before.Registered) != (away > 24*time.Hour) {
			t.Errorf("after %v: got %s since %v, want it active, and as new after a day; before %v", away, got.State, got.Registered, before.Registered)
		}
	}
}

// TestClockSetWhileRunning checks that overrides are saved again after a clock step, so that a
// restart does not count the step as elapsed time.
func TestClockSetWhileRunning(t *testing.T) {
	w := newNodeDir(t, plain("192.0.2.1"))
	n := must[*node.Node](t)(node.New(w.options(t)))
	t.Cleanup(func() { stop(t, n) })
	for _, tt := range []struct {
		name string
		set  time.Duration // total clock offset since the start
		save bool
	}{
		{"as it was", 0, false},
		{"set forward", 56 * 365 * 24 * time.Hour, true},
		{"left alone since", 56 * 365 * 24 * time.Hour, false},
		{"set back", time.Hour, true},
	} {
		if err := os.RemoveAll(w.path("data/" + overridetable.File + ".current")); err != nil {
			t.Fatal(err)
		}
		n.Observe.Observer.Tick(clocktest.Set(time.Now(), tt.set))
		must[any](t)(nil, n.Base.Overrides.Any.Save()) // waits for a save in progress, but starts none
		if _, err := os.Stat(w.path("data/" + overridetable.File + ".current")); (err == nil) != tt.save {
			t.Errorf("%s: got %v, want orders saved: %t", tt.name, err, tt.save)
		}
	}
}
