package overridetable

import (
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node/base/replica"
)

// File is the state file that holds the overrides.
const File = "intent"

// maxBytes limits the overrides, because every change saves all of them.
const maxBytes = 8 << 20

// Table holds the overrides.
type Table struct {
	*replica.Table[intent.Value]

	// ClockError is for simulations. It must be set before Tick is called.
	ClockError time.Duration

	mu    sync.Mutex
	clock intent.Clock
}

// Declare declares the table.
func Declare(s *replica.Set) *Table {
	t := &Table{}
	t.Table = replica.Declare(s, replica.Spec[intent.Value]{
		Records:  cluster.RecordType[intent.Value]{Kind: "intent", Parse: parseValue, Displaces: intent.Value.Displaces, Timed: true, MaxBytes: maxBytes},
		Policy:   replica.Policy{File: File},
		Describe: describe,
		Revoke:   t.revoke,
	})
	for _, h := range t.Held() {
		if h.ID.Node == intent.NodeID(s.ID()) {
			t.clock.Restore(h.ID.Time)
		}
	}
	return t
}

// Draft returns an override as a record.
func Draft(v intent.Value) (cluster.Draft, error) {
	body, err := v.Encode()
	return cluster.Draft{Key: v.Key.String(), Version: cluster.Version{Major: uint64(v.ID.Time)}, Body: body}, err
}

// revoke returns a reset that supersedes v and its predecessors. See replica.Spec.Revoke.
func (t *Table) revoke(v intent.Value) (cluster.Draft, bool) {
	seen := intent.Seen{}
	maps.Copy(seen, v.Seen)
	seen[v.ID.Node] = max(seen[v.ID.Node], v.ID.Time)
	id := intent.ID{Time: t.Tick(time.Now()), Node: intent.NodeID(t.Any.ID())}
	d, err := Draft(intent.Value{Key: v.Key, ID: id, Seen: seen, Clear: true, By: "discard"})
	return d, err == nil
}

func describe(v intent.Value) replica.Description {
	detail := fmt.Sprintf("%s set to %s by %s", v.Property, v.Text, v.By)
	if v.Clear {
		detail = fmt.Sprintf("%s reset by %s", v.Property, v.By)
	}
	return replica.Description{Type: "override", Name: string(v.Object), Detail: detail}
}

func parseValue(r cluster.Record) (intent.Value, error) {
	v, err := intent.Decode(r.Body)
	switch {
	case err != nil:
		return v, err
	case v.ID.Node != intent.NodeID(cluster.IDOf(r.Author)):
		return v, fmt.Errorf("override %s claims to be from node %s, but was signed by node %s", r.Key, v.ID.Node, cluster.IDOf(r.Author))
	case v.Key.String() != r.Key:
		return v, errors.New("the key of the override record does not match its contents")
	case v.After(intent.TimeOf(time.Now().Add(replica.MaxAhead))):
		return v, fmt.Errorf("override %s from node %s has a timestamp more than %s in the future", r.Key, v.ID.Node, replica.MaxAhead)
	}
	return v, nil
}

// Held returns all stored overrides with their ages.
func (t *Table) Held() []intent.Held {
	entries := t.Entries()
	out := make([]intent.Held, 0, len(entries))
	for _, e := range entries {
		out = append(out, intent.Held{Value: e.Value, Age: e.Record.Age})
	}
	return intent.WithLinkedShares(out)
}

// Tick returns the next value of this node's hybrid logical clock, after advancing the
// clock past the timestamps of all stored overrides.
func (t *Table) Tick(now time.Time) intent.Time {
	held, now := t.Held(), now.Add(t.ClockError)
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, h := range held {
		t.clock.ObserveValue(h.Value, intent.NodeID(t.Any.ID()), now)
	}
	return t.clock.Next(now)
}
