package integration

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node"
	"meridian/node/base/replica"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
)

// remoteAuthor writes records as a node that has never seen this node's records.
type remoteAuthor struct {
	self  *cluster.Identity
	clock intent.Clock
}

func newRemoteAuthor(t *testing.T, seed string) *remoteAuthor {
	t.Helper()
	id := must[*cluster.Identity](t)(cluster.NewIdentity([]byte(strings.Repeat(seed, replica.IdentityBytes))))
	return &remoteAuthor{self: id}
}

// overrideMessage returns a message with an override of a location that has no predecessors.
func (s *remoteAuthor) overrideMessage(t *testing.T, n *node.Node, location, text string) []byte {
	t.Helper()
	v := intent.Value{
		ID:     intent.ID{Time: s.clock.Next(n.Base.Group.Started()), Node: intent.NodeID(s.self.ID())},
		Object: intent.LocationObject(location), Property: intent.DisableGateway, Layer: intent.Standing, Text: text, By: "bob",
	}
	body := must[[]byte](t)(v.Encode())
	return nodetest.Signed(t, s.self, n.Base.Overrides.Any.Kind, v.Key.String(), cluster.Version{Major: uint64(v.ID.Time)}, body)
}

// push delivers messages to a node as a peer would.
func (s *remoteAuthor) push(t *testing.T, n *node.Node, messages ...[]byte) error {
	t.Helper()
	body := must[[]byte](t)(json.Marshal(replica.Push{Kind: n.Base.Overrides.Any.Kind, Messages: messages}))
	answer, err := n.Base.Members.Mux["push"](t.Context(), s.self.ID(), body)
	var r replica.Reply
	if err == nil && (json.Unmarshal(answer, &r) != nil || !r.Applied || !r.Durable) {
		t.Errorf("got %s, want it applied and durable", answer)
	}
	return err
}

// TestConflicts checks that a disable wins over a concurrent enable, and that the conflict is
// reported until an operator repeats one of them.
func TestConflicts(t *testing.T) {
	w := newNodeDir(t, threePlaces)
	n := w.start(t, nil)
	r := &member{Node: n, name: "a-1"}
	s := newRemoteAuthor(t, "s")
	r.mustSetDisabled(t, "westus2", true)
	if err := s.push(t, n, s.overrideMessage(t, n, "westus2", snapshot.False)); err != nil {
		t.Fatal(err)
	}
	l := must[api.Location](t)(n.API.Views.Location(t.Context(), "westus2"))
	if !l.DisableGateway || len(l.Settings[0].Intent.Conflict) != 2 {
		t.Errorf("got %+v, want it off, and a conflict of two", l.Settings[0])
	}
	if !hasEvent(n, "intent_conflict", "bob") || !hasEvent(n, "intent_conflict", "alice") {
		t.Errorf("no event names both: %v", kinds(n))
	}
	if got := problem(must[api.Status](t)(n.API.Views.Status(t.Context())), "intent_conflict"); got == "" {
		t.Error("status does not tell of the conflict")
	}
	r.mustSetDisabled(t, "westus2", false)
	l = must[api.Location](t)(n.API.Views.Location(t.Context(), "westus2"))
	if l.DisableGateway || len(n.State.Publisher.Load().Outcome.Conflicts) != 0 {
		t.Errorf("said once more: got %+v", l.Settings[0])
	}
}

// TestHeld checks that a replicated override that would leave too few locations is held and
// reported, and takes effect once enough are enabled.
func TestHeld(t *testing.T) {
	n := newNodeDir(t, threePlaces).start(t, nil)
	r := &member{Node: n, name: "a-1"}
	s := newRemoteAuthor(t, "s")
	r.mustSetDisabled(t, "westus2", true)
	r.mustSetDisabled(t, "westeurope", true)
	message := s.overrideMessage(t, n, "japaneast", snapshot.True)
	if err := s.push(t, n, message); err != nil {
		t.Fatal(err)
	}
	off := map[string]bool{}
	for _, l := range must[[]api.Location](t)(n.API.Views.Locations(t.Context())) {
		off[l.ID] = l.DisableGateway
	}
	held := n.State.Publisher.Load().Outcome.Holds
	if len(held) != 1 || len(off) != 3 || off[held[0].Object.Name()] || !hasEvent(n, "intent_held", held[0].Object.Name()) {
		t.Errorf("got %v off, held %+v, events %v", off, held, kinds(n))
	}
	if got := problem(must[api.Status](t)(n.API.Views.Status(t.Context())), "intent_held"); got == "" {
		t.Error("status does not tell of what is held")
	}
	for id, isOff := range off { // room for one more
		if isOff && id != held[0].Object.Name() {
			r.mustSetDisabled(t, id, false)
			break
		}
	}
	if got := n.State.Publisher.Load().Outcome.Holds; len(got) != 0 {
		t.Errorf("with room: still held %+v", got)
	}
}

// TestPushInPart checks that the valid records of a partly refused push are applied and saved.
func TestPushInPart(t *testing.T) {
	w := newNodeDir(t, threePlaces)
	n := w.start(t, nil)
	s := newRemoteAuthor(t, "s")
	if err := s.push(t, n, s.overrideMessage(t, n, "westus2", snapshot.True), []byte("nonsense")); err == nil {
		t.Error("nonsense: got no error")
	}
	if !must[api.Location](t)(n.API.Views.Location(t.Context(), "westus2")).DisableGateway {
		t.Error("what was taken in has no effect")
	}
	stop(t, n)
	n = w.start(t, nil)
	if !must[api.Location](t)(n.API.Views.Location(t.Context(), "westus2")).DisableGateway {
		t.Error("what was taken in is gone after a restart")
	}
	if _, err := n.Base.Members.Mux["push"](t.Context(), s.self.ID(), []byte(`{"kind":"weather","messages":[]}`)); err == nil {
		t.Error("an unknown kind: got no error")
	}
	many := must[[]byte](t)(json.Marshal(replica.Push{Kind: n.Base.Overrides.Any.Kind, Messages: make([][]byte, replica.MaxPush+1)}))
	if _, err := n.Base.Members.Mux["push"](t.Context(), s.self.ID(), many); err == nil {
		t.Error("too many records: got no error")
	}
}

// recordsOf returns the records of a kind as messages.
func recordsOf(n *node.Node, kind cluster.Kind) [][]byte {
	tables := n.Base.Records.Tables()
	return tables[slices.IndexFunc(tables, func(t *replica.AnyTable) bool { return t.Kind == kind })].State().Delta(nil, cluster.MaxBody)
}
