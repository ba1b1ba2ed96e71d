package overridetable_test

import (
	"errors"
	"math"
	"testing"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/internal/testing/clocktest"
	"meridian/node/base/replica"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
)

// TestExtremeVersions checks that an override with the maximum version vector is refused, and that one
// with the highest accepted version can still be replaced.
func TestExtremeVersions(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		self, evil, r := nodetest.Identity(t, 0), nodetest.Identity(t, 1), nodetest.New(t).Overrides
		me, key := intent.NodeID(self.ID()), intent.Key{Object: intent.LocationObject("westus2"), Property: intent.DisableGateway}
		say := func(by *cluster.Identity, v intent.Value) error {
			body, err := v.Encode()
			if err == nil {
				_, err = nodetest.Write(r.Ledger, by, key.String(), cluster.Version{Major: 1}, body)
			}
			return err
		}
		claim := func(at intent.Time) intent.Value {
			return intent.Value{Key: key, Text: snapshot.True, ID: intent.ID{Time: at, Node: intent.NodeID(evil.ID())}, Seen: intent.Seen{me: at}}
		}
		if err := say(evil, claim(math.MaxUint64)); !errors.Is(err, cluster.ErrMalformed) {
			t.Errorf("the end of time: got %v, want it refused", err)
		}
		if err := say(evil, claim(intent.TimeOf(time.Now().Add(replica.MaxAhead)))); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Millisecond)
		var clock intent.Clock
		had := r.Held()
		clock.ObserveValue(had[0].Value, me, time.Now())
		drafts, _ := intent.Drafts(intent.Command{Object: key.Object, Property: key.Property, Text: snapshot.False},
			intent.Input{Values: had, Plan: map[intent.Target]string{{Object: key.Object, Property: key.Property}: snapshot.False}})
		for _, v := range intent.Stamp(drafts, intent.ID{Time: clock.Next(time.Now()), Node: me}) {
			if err := say(self, v); err != nil {
				t.Error(err)
			}
		}
		if got := r.Held(); len(got) != 1 || got[0].ID.Node != me {
			t.Errorf("got %+v, want what this node wrote last", got)
		}
	})
}
