package canary

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"meridian/cluster"
	"meridian/gateway"
	"meridian/gateway/policy/limit"
	"meridian/node/base/members"
	"meridian/node/base/members/rpc"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

const (
	callTrial   rpc.Method[request, response] = "plan.trial"
	callControl rpc.Method[subject, control]  = "plan.trial.control"

	firstStage, secondStage = 3500 * time.Millisecond, 2 * time.Second
	callTimeout             = 3 * time.Second // beyond the duration of a stage
	// urgentTimeout limits the calls during which requests may be failing.
	urgentTimeout = 700 * time.Millisecond
	// A gateway keeps a plan that has passed for firstLease, and for renewedLease from each later call.
	firstLease, renewedLease = 5 * time.Second, 15 * time.Second
)

// Services lists the path prefixes of each service whose requests a plan handles differently.
type Services = map[routing.ProfileName][]string

// request asks for a trial, or without Plan only for the traffic.
type request struct {
	Services Services      `json:"services,omitempty"`
	Plan     []byte        `json:"plan,omitempty"`
	Duration time.Duration `json:"lease,omitempty"`    // of the stage
	Progress string        `json:"progress,omitempty"` // announces a stage; see Canary.Progress
	First    bool          `json:"first,omitempty"`    // the announced stage is the first
	Keep     bool          `json:"keep,omitempty"`     // takes or renews the lease of a plan; any other request ends it
}

type response struct {
	Rate     float64 `json:"rate"`               // successes per second of the services that can be judged
	Evidence string  `json:"evidence,omitempty"` // empty unless the plan has failed
}

type progress struct {
	text  string
	until time.Time
}

// Options are the parameters of New. All are required.
type Options struct {
	Location routing.LocationName
	Members  members.Peers
	Compiler *snapshot.Compiler
	Live     func() *snapshot.Live
	Gateway  func() *gateway.Gateway // is not called before Measure
	// Serve makes this node's gateway use the APIs and backends of a plan.
	Serve func(*snapshot.Generation) (restore func())
	// WatchLimits is limit.Limiter.Watch for this node's gateway.
	WatchLimits func(func()) limit.Forecast
}

// Canary runs the check on the primary, and the trials on gateways.
type Canary struct {
	o         Options
	progress  atomic.Pointer[progress]
	involved  atomic.Pointer[[]members.Registration] // the nodes that End must inform
	committed atomic.Bool                            // the plan of the latest trial
	trying    sync.Mutex                             // held while a plan or the limits are being watched
	limits    limit.Forecast                         // of the active plan; guarded by trying

	mu       sync.Mutex
	history  map[subject][]reading
	controls judges // follow the active plan since the stage began
	lease    *lease
}

// New registers the methods that other nodes call.
func New(o Options) *Canary {
	c := &Canary{o: o}
	callTrial.Handle(o.Members, c.serve)
	callControl.Handle(o.Members, c.serveControl)
	return c
}

// Progress describes the trial that is running in the cluster, or returns "".
func (c *Canary) Progress() string {
	if p := c.progress.Load(); p != nil && time.Now().Before(p.until) {
		return p.text
	}
	return ""
}

// Trial tries a plan on live requests, and returns why it must be held, or "". Canary.End must follow.
type Trial func(context.Context, *snapshot.Generation) string

// Prepare chooses gateways among this node and the running ones. It returns nil if none has enough traffic.
func (c *Canary) Prepare(ctx context.Context, services Services, running map[cluster.NodeID]bool) Trial {
	nodes := slices.DeleteFunc(slices.Clone(c.o.Members.Registered()), func(n members.Registration) bool {
		return len(services) == 0 || !running[n.ID] && n.ID != c.o.Members.ID()
	})
	gateways := c.choose(ctx, nodes, services)
	if len(gateways) == 0 {
		return nil
	}
	return func(ctx context.Context, next *snapshot.Generation) string {
		c.involved.Store(&nodes)
		r := request{Services: services, Duration: firstStage, First: true, Keep: true}
		r.Plan, _ = next.Bundle.Encode() // the other nodes have compiled it
		text := c.stage(ctx, nodes, gateways[:1], r)
		if r.Duration, r.First = secondStage, false; text == "" && len(gateways) > 1 {
			text = c.stage(ctx, nodes, gateways[1:], r)
		}
		if text == "" {
			text = c.announce(ctx, nodes, request{})
		}
		return text
	}
}

// End ends the latest trial, if there was one. Unless its plan was committed, the gateways return to the active one.
func (c *Canary) End(ctx context.Context, committed bool) {
	nodes := c.involved.Swap(nil)
	if nodes == nil {
		return
	}
	if c.committed.Store(committed); !committed {
		_, _ = c.call(context.WithoutCancel(ctx), *nodes, request{}, urgentTimeout) // leases end anyway
	}
}

func (c *Canary) call(ctx context.Context, nodes []members.Registration, r request, timeout time.Duration,
) ([]response, []error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return rpc.Each(nodes, func(n members.Registration) (response, error) {
		if n.ID == c.o.Members.ID() {
			return c.serve(ctx, n.ID, r)
		}
		return callTrial.Call(ctx, c.o.Members.CallAlive, n.ID, r)
	})
}

// choose returns the busiest gateway of each location that has traffic, the busiest of all first.
func (c *Canary) choose(ctx context.Context, nodes []members.Registration, services Services) (out []members.Registration) {
	r := request{Services: services, Keep: c.committed.Load()} // a gateway may not have received that plan yet
	responses, _ := c.call(ctx, nodes, r, callTimeout)         // a node that fails has no rate
	rates, taken := map[cluster.NodeID]float64{}, map[routing.LocationName]bool{}
	for i := range nodes {
		rates[nodes[i].ID] = responses[i].Rate
	}
	slices.SortStableFunc(nodes, func(a, b members.Registration) int { return cmp.Compare(rates[b.ID], rates[a.ID]) })
	for _, n := range nodes {
		if rates[n.ID] > 0 && !taken[n.Place] {
			out, taken[n.Place] = append(out, n), true
		}
	}
	return out
}

// stage has some gateways try a plan, and returns why it must be held, or "".
func (c *Canary) stage(ctx context.Context, all, gateways []members.Registration, r request) string {
	var names []string
	for i := range gateways {
		names = append(names, gateways[i].Name)
	}
	notice := request{Services: r.Services, Duration: r.Duration, First: r.First}
	notice.Progress = fmt.Sprintf("trying the plan on live requests at %s for about %v", strings.Join(names, ", "), r.Duration)
	if text := c.announce(ctx, all, notice); text != "" {
		return text
	}
	responses, errs := c.call(ctx, gateways, r, 2*r.Duration+callTimeout)
	for i, name := range names {
		if evidence := responses[i].Evidence; evidence != "" {
			return fmt.Sprintf("the plan failed its trial on node %s: %s", name, evidence)
		} else if err := cmp.Or(ctx.Err(), errs[i]); err != nil {
			return fmt.Sprintf("the trial of the plan on node %s did not finish (%v), so apply it again", name, err)
		}
	}
	return ""
}

// announce sends a request to all nodes, which also renews their leases. It returns why the plan must be held, or "".
func (c *Canary) announce(ctx context.Context, all []members.Registration, r request) string {
	r.Keep = true
	_, errs := c.call(ctx, all, r, callTimeout)
	if failed := len(slices.DeleteFunc(errs, func(err error) bool { return err == nil })); 2*failed >= len(all) {
		return "the primary lost contact with other nodes during the trial of the plan, so apply it again"
	}
	return ""
}
