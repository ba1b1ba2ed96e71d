package members_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/internal/testing/clocktest"
	"meridian/node/base/members"
	"meridian/node/nodetest"
)

// TestForgotten checks that a registration with an expiry is removed if it is not renewed, but not
// by a node that may be isolated.
func TestForgotten(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		pod, r := nodetest.Identity(t, 1), emptyRegistry(t)
		n := intent.Node{
			ID: intent.NodeID(pod.ID()), Key: pod.Public(), Name: "pod", Location: "westus2", Registered: intent.TimeOf(time.Now()),
			Roles: []string{intent.RoleGateway}, State: intent.Active, ForgetAfter: time.Hour,
		}
		write := func() {
			t.Helper()
			body, err := n.Encode()
			if err == nil {
				_, err = nodetest.Write(r.Ledger, pod, string(n.ID), r.Any.NextVersion(), body)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		write()
		for _, tt := range []struct {
			name   string
			pass   time.Duration
			renews bool
			whole  bool // this node has contact to most locations
			want   int
		}{
			{"cut off for a day", 24 * time.Hour, false, false, 1},
			{"the other renews", 0, true, true, 1},
			{"unreachable for an hour", time.Hour, false, true, 1},
			{"and longer than a renewal takes", 15 * time.Minute, false, true, 0},
			{"back", 0, true, true, 1},
		} {
			time.Sleep(tt.pass)
			if tt.renews {
				write()
			}
			if until := time.Now().Add(time.Second); tt.whole {
				r.AllowForgetting(until)
			}
			r.Ledger.Expire()
			if got := len(r.Entries()); got != tt.want {
				t.Errorf("%s: got %d nodes, want %d", tt.name, got, tt.want)
			}
		}
	})
}

// TestLifetimes checks that a node that has left expires after a day, that an unreachable one never
// does, and that observations expire unless they are renewed.
func TestLifetimes(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		self, gone, r, reports := nodetest.Identity(t, 0), nodetest.Identity(t, 1), emptyRegistry(t), nodetest.New(t).Reports
		write := func(s *cluster.Identity, state intent.NodeState) {
			t.Helper()
			n := intent.Node{
				ID: intent.NodeID(s.ID()), Key: s.Public(), Name: string(state), Location: "westus2",
				Registered: intent.TimeOf(time.Now()), Roles: []string{intent.RoleGateway}, State: state,
			}
			body, err := n.Encode()
			if err == nil {
				_, err = nodetest.Write(r.Ledger, s, string(s.ID()), r.Any.NextVersion(), body)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		names := func() (out []string) {
			for _, e := range r.Entries() {
				out = append(out, e.Value.Name)
			}
			slices.Sort(out)
			return out
		}
		write(self, intent.Active)
		write(gone, intent.Leaving)
		for _, s := range []*cluster.Identity{self, gone} {
			if _, err := nodetest.Write(reports.Ledger, s, string(s.ID()), r.Any.NextVersion(), []byte("{}")); err != nil {
				t.Fatal(err)
			}
		}
		for _, tt := range []struct {
			pass         time.Duration
			nodes        []string
			observations int
		}{
			{24*time.Hour - 1, []string{"active", "leaving"}, 2},
			{1, []string{"active"}, 0},
			{365 * 24 * time.Hour, []string{"active"}, 0},
		} {
			time.Sleep(tt.pass)
			r.Ledger.Expire()
			reports.Ledger.Expire()
			if got := len(reports.Entries()); !slices.Equal(names(), tt.nodes) || got != tt.observations {
				t.Errorf("%v later: got %q and %d observations, want %q and %d", tt.pass, names(), got, tt.nodes, tt.observations)
			}
		}
	})
}

func emptyRegistry(t *testing.T) *members.Registrations {
	f := nodetest.New(t)
	if err := errors.Join(f.Registrations.Any.Save(), f.State.Disk().Remove(members.RegistryFile)); err != nil {
		t.Fatal(err)
	}
	return members.DeclareRegistrations(f.Records)
}
