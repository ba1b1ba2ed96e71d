package roster

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/gateway/stats"
	"meridian/internal/testing/clocktest"
	"meridian/node/base/members"
	"meridian/node/nodetest"
	"meridian/node/state/election"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// recorder is the publisher and the gateway of a roster. It records their calls.
type recorder struct {
	live  *snapshot.Live
	calls []string
}

func (r *recorder) add(call string)      { r.calls = append(r.calls, call) }
func (r *recorder) Load() *snapshot.Live { return r.live }
func (r *recorder) Flush()               { r.add("flush") }
func (r *recorder) Counts() stats.Counts { return stats.Counts{} }

func (r *recorder) UpdateVoters(voters []routing.LocationName, leaving map[string]bool) {
	r.add(fmt.Sprintf("voters %v, leaving %t", voters, leaving[nodetest.Name]))
}

func (r *recorder) UpdateCrashed(nodes map[string]bool) { r.add(fmt.Sprint("crashed ", nodes)) }

func (r *recorder) Leave(context.Context, time.Duration) error {
	r.add("relay")
	return nil
}

func (r *recorder) AwaitOpenRequests(context.Context) { r.add("await requests") }

func (r *recorder) Shutdown(context.Context) error {
	r.add("shutdown")
	return nil
}

// withPeers adds reachable nodes to a standalone registry.
type withPeers struct {
	*members.Members
	peers []members.Registration
}

func (w withPeers) Reachable() []members.Registration { return w.peers }

func options(f *nodetest.Fixture, r *recorder, peers ...members.Registration) Options {
	return Options{
		Withdrawn: func(string) bool { return false },
		Registry:  withPeers{f.Members, peers}, Membership: f.Self, Registrations: f.Registrations, Publisher: r, Gateway: r,
		Push:            func(context.Context, string) { r.add("push") },
		Primary:         f.Members.ID,
		DescribeGateway: func(*intent.Node) {},
		CloseListeners:  func(context.Context) { r.add("close listeners") },
		IsLastGateway:   func() bool { return false },
		NodesChanged:    func(map[string]cluster.NodeID) {},
		GatewaysChanged: func([]configs.Gateway) {},
		Group:           f.Group, Logger: f.Logger,
	}
}

// TestLeave checks that a node withdraws itself from DNS before it stops its gateway, and
// that it relays late clients only if another gateway can take them.
func TestLeave(t *testing.T) {
	live := nodetest.Live(t, nodetest.Header+"profiles: [{name: shop, trafficRoutingMethod: Priority, endpoints: [{name: a, target: 192.0.2.1}]}]\n")
	withdraw := []string{"voters [westus2], leaving true", "flush", "voters [], leaving true", "push"}
	for role, want := range map[string][]string{
		intent.RoleGateway: slices.Concat(withdraw, []string{"relay", "close listeners", "shutdown"}),
		intent.RoleDNS:     slices.Concat(withdraw, []string{"close listeners", "shutdown"}),
	} {
		f, rec := nodetest.New(t), &recorder{live: live}
		r := New(options(f, rec, members.Registration{State: intent.Active, Roles: []string{role}}))
		if r.Leave(t.Context()); len(rec.calls) > 0 {
			t.Errorf("before Join: got calls %q, want none", rec.calls)
		}
		r.Join()
		rec.calls = nil
		if r.Leave(t.Context()); !slices.Equal(rec.calls, want) {
			t.Errorf("peer with role %s:\ngot  %q\nwant %q", role, rec.calls, want)
		}
	}
}

func TestOnlyKnownSecondariesExpire(t *testing.T) {
	f := nodetest.New(t)
	for primary, want := range map[cluster.NodeID]time.Duration{"": 0, f.Members.ID(): 0, "other": time.Hour} {
		o := options(f, &recorder{})
		o.ForgetAfter, o.Primary = time.Hour, func() cluster.NodeID { return primary }
		New(o).Join()
		if got := f.Members.Registered()[0].ForgetAfter; got != want {
			t.Errorf("primary %q: got ForgetAfter %v, want %v", primary, got, want)
		}
	}
}

func TestOnlyALastingGapCutsTheDrainShort(t *testing.T) {
	const never = time.Minute
	for name, tt := range map[string]struct{ from, until, want time.Duration }{
		"the only gateway":         {0, never, election.DrainTime},
		"the other one restarts":   {20 * time.Second, 30 * time.Second, never},
		"the other one stays down": {20*time.Second + 1, never, 20*time.Second + peerRestartTime},
	} {
		clocktest.Bubble(t, func(t *testing.T) {
			start := time.Now()
			r := &Roster{o: Options{IsLastGateway: func() bool {
				return time.Since(start) >= tt.from && time.Since(start) < tt.until
			}}}
			ctx, cancel := context.WithTimeout(t.Context(), never)
			defer cancel()
			if cut := r.gapLastsTooLong(ctx); cut != (tt.want != never) || time.Since(start) != tt.want {
				t.Errorf("%s: got %t after %v, want the end after %v", name, cut, time.Since(start), tt.want)
			}
		})
	}
}
