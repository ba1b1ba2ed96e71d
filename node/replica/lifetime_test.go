package replica

import (
	"slices"
	"testing"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/internal/testing/clocktest"
)

// TestForgotten: a node that may be forgotten is, once it has not renewed its
// registration for that time, but not by one that may be cut off itself.
func TestForgotten(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		_, pod, r := hostile(t)
		n := intent.Node{
			ID: intent.NodeID(pod.ID()), Key: pod.Public(), Name: "pod", Location: "westus2", Registered: intent.TimeOf(time.Now()),
			Roles: []string{intent.RoleGateway}, State: intent.Active, ForgetAfter: time.Hour,
		}
		write := func() {
			t.Helper()
			body, err := n.Encode()
			if err == nil {
				_, _, err = r.Registry.Write(pod, string(n.ID), r.Next(), body)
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
				r.Forgets.Store(&until)
			}
			r.Registry.Expire()
			if got := len(r.Registry.Entries()); got != tt.want {
				t.Errorf("%s: got %d nodes, want %d", tt.name, got, tt.want)
			}
		}
	})
}

// TestLifetimes: who announced that it leaves is forgotten after a day, who is merely
// unreachable never; observations that nobody renews go with time.
func TestLifetimes(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		self, gone, r := hostile(t)
		write := func(s *cluster.Identity, state intent.NodeState) {
			t.Helper()
			n := intent.Node{
				ID: intent.NodeID(s.ID()), Key: s.Public(), Name: string(state), Location: "westus2",
				Registered: intent.TimeOf(time.Now()), Roles: []string{intent.RoleGateway}, State: state,
			}
			body, err := n.Encode()
			if err == nil {
				_, _, err = r.Registry.Write(s, string(s.ID()), r.Next(), body)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		names := func() (out []string) {
			for _, e := range r.Registry.Entries() {
				out = append(out, e.Value.Name)
			}
			slices.Sort(out)
			return out
		}
		write(self, intent.Active)
		write(gone, intent.Leaving)
		for _, s := range []*cluster.Identity{self, gone} {
			if _, _, err := r.Reports.Write(s, string(s.ID()), r.Next(), []byte("{}")); err != nil {
				t.Fatal(err)
			}
			if _, _, err := r.Rows.Write(s, string(s.ID())+"/1", r.Next(), []byte("row")); err != nil {
				t.Fatal(err)
			}
		}
		for _, tt := range []struct {
			pass         time.Duration
			nodes        []string
			observations int
		}{
			{24*time.Hour - 1, []string{"active", "leaving"}, 4},
			{1, []string{"active"}, 0},
			{365 * 24 * time.Hour, []string{"active"}, 0},
		} {
			time.Sleep(tt.pass)
			for _, s := range r.States() {
				s.Expire()
			}
			if got := len(r.Reports.Entries()) + len(r.Rows.Entries()); !slices.Equal(names(), tt.nodes) || got != tt.observations {
				t.Errorf("%v later: got %q and %d observations, want %q and %d", tt.pass, names(), got, tt.nodes, tt.observations)
			}
		}
	})
}
