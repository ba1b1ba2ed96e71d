package canary

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"meridian/cluster"
	"meridian/configs"
	"meridian/gateway/stats"
	"meridian/internal/backoff"
	"meridian/node/base/members"
	"meridian/node/base/members/rpc"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

const (
	judgeInterval = 50 * time.Millisecond
	// limitsTime is how long the rate limits of the active plan are watched before a trial.
	limitsTime = 900 * time.Millisecond
)

// subject is a service, or one of its APIs. A small API that fails would not show in the sum of all.
type subject struct {
	Profile routing.ProfileName `json:"profile"`
	API     string              `json:"api,omitempty"`
}

func (s subject) String() string {
	if s.API != "" {
		return fmt.Sprintf("API %s of %s", s.API, s.Profile)
	}
	return string(s.Profile)
}

type judges = map[subject]*judge

// lease is the time for which a gateway serves a plan that is not committed.
type lease struct {
	*time.Timer
	restore func()
	active  string // the hash of the active plan; a commit ends the lease
}

func (c *Canary) read(s subject) reading {
	g, r := c.o.Gateway(), reading{at: time.Now()}
	if s.API == "" {
		r.open, r.relayed = g.InFlight(), g.Stats().ProfileCounts(s.Profile, false).Relayed
		for _, results := range g.Stats().Results(s.Profile) {
			r.add(results.TrialCounts(), results.Details())
		}
	} else if results := g.Stats().Profile(s.Profile).API(s.API); results != nil {
		r.add(results.TrialCounts(), results.Details())
	}
	return r
}

// subjects lists the subjects of a service, and has the gateway count their results.
func (c *Canary) subjects(s *configs.Service, id routing.ProfileID) []subject {
	name, apis := s.Plan.Profiles[id].Name, []string(nil)
	out := []subject{{Profile: name}}
	if used := s.Uses[id].APIs; len(used) > 1 && c.history[out[0]] != nil {
		for _, i := range used {
			api := cmp.Or(s.APIs[i].DisplayName, s.APIs[i].Name)
			out, apis = append(out, subject{name, api}), append(apis, api)
		}
		c.o.Gateway().Stats().Profile(name).CountAPIs(apis)
	}
	return out
}

// Measure records the results of this node's gateway. It must be called every second.
func (c *Canary) Measure() {
	l := c.o.Live()
	if l == nil || !c.trying.TryLock() {
		return
	}
	defer c.trying.Unlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	next := make(map[subject][]reading, len(c.history))
	for _, id := range l.Service.Services {
		for _, s := range c.subjects(l.Service, id) {
			if r, past := c.read(s), c.history[s]; r.Succeeded > 0 {
				next[s] = append(past[max(0, len(past)+1-historyLength):], r)
			}
		}
	}
	c.history = next
}

// newJudges begins to follow those services on which this gateway can try a plan. The caller holds mu.
func (c *Canary) newJudges(services Services) judges {
	out := judges{}
	for s, past := range c.history {
		if slices.ContainsFunc(services[s.Profile], c.o.Gateway().Stats().Profile(s.Profile).HasServed) {
			now := c.read(s)
			if p := baseline(past, now); p.isTestable() {
				out[s] = &judge{before: p, start: now, last: now, ask: func() control { return c.askControls(s) }}
			}
		}
	}
	return out
}

// serve handles callTrial.
func (c *Canary) serve(ctx context.Context, _ cluster.NodeID, r request) (out response, err error) {
	if r.Progress != "" {
		c.progress.Store(&progress{r.Progress, time.Now().Add(limitsTime + r.Duration)})
	}
	all := c.follow(r)
	for _, j := range all {
		out.Rate += j.before.rate()
	}
	if len(all) == 0 || r.Plan == nil && !r.First {
		return out, nil
	}
	c.trying.Lock()
	defer c.trying.Unlock()
	if r.Plan == nil {
		c.limits = c.o.WatchLimits(func() { backoff.Sleep(ctx.Done(), limitsTime) })
		c.follow(r) // the stage begins only now
		return out, nil
	}
	g, err := c.o.Compiler.CompileProposed(r.Plan, c.o.Live().Generation)
	if err != nil {
		return out, err
	}
	if out.Evidence = c.try(ctx, g, r); out.Evidence == "" {
		err = ctx.Err() // an unfinished trial has not passed
	}
	return out, err
}

// follow renews or ends the lease, and returns new judges for the services of a request.
func (c *Canary) follow(r request) judges {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch l := c.lease; {
	case l == nil:
	case !l.Stop() || l.active != c.o.Live().Bundle.Hash:
		c.lease = nil
	case !r.Keep:
		l.restore()
		c.lease = nil
	default:
		l.Reset(renewedLease)
	}
	if c.controls = nil; r.Progress != "" && c.lease == nil {
		c.controls = c.newJudges(r.Services)
	}
	return c.newJudges(r.Services)
}

// try serves a plan, and returns the evidence against it. If there is none, the gateway keeps the plan under a lease.
func (c *Canary) try(ctx context.Context, g *snapshot.Generation, r request) (evidence string) {
	c.follow(request{}) // the lease of an earlier trial must not end this one
	active, restore := c.o.Live().Bundle.Hash, c.o.Serve(g)
	all := c.follow(r)
	limits := c.o.WatchLimits(func() { evidence = c.watch(ctx, all, r.Duration) })
	evidence = cmp.Or(evidence, tightLimit(limits, c.limits, all))
	c.mu.Lock()
	defer c.mu.Unlock()
	if evidence == "" && ctx.Err() == nil && r.Keep {
		c.lease = &lease{time.AfterFunc(firstLease, restore), restore, active}
		return ""
	}
	restore()
	c.forget(all)
	return evidence
}

// watch returns the evidence that a subject does worse than before, or "". The trial ends early if the evidence is
// overwhelming, and takes up to twice as long while there is doubt.
func (c *Canary) watch(ctx context.Context, all judges, d time.Duration) string {
	for start := time.Now(); backoff.Sleep(ctx.Done(), judgeInterval); {
		elapsed := time.Since(start)
		passed := elapsed >= d
		for s, j := range all {
			if c.isWithheld(s.Profile) { // its requests are relayed or refused on purpose
				continue
			}
			now, final := c.read(s), elapsed >= 2*d
			if j.fails(now, final) {
				return fmt.Sprintf("for %s, %s", s, j.evidence(now, final))
			}
			passed = passed && !j.fails(now, true)
		}
		if passed {
			break
		}
	}
	return ""
}

// askControls adds up the results of the gateways that are not in the trial.
func (c *Canary) askControls(s subject) (sum control) {
	ctx, cancel := context.WithTimeout(context.Background(), urgentTimeout)
	defer cancel()
	others := slices.DeleteFunc(slices.Clone(c.o.Members.Registered()), func(n members.Registration) bool {
		return n.ID == c.o.Members.ID() || !n.CanTakeOver()
	})
	all, _ := rpc.Each(others, func(n members.Registration) (control, error) {
		return callControl.Call(ctx, c.o.Members.CallAlive, n.ID, s)
	})
	for _, one := range all {
		sum = control{sum.Before.Plus(one.Before), sum.Now.Plus(one.Now)}
	}
	return sum
}

// serveControl handles callControl.
func (c *Canary) serveControl(_ context.Context, _ cluster.NodeID, s subject) (out control, _ error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if j := c.controls[s]; j != nil {
		out = control{j.before.Counts, between(j.start, c.read(s)).Counts}
	}
	return out, nil
}

func (c *Canary) isWithheld(name routing.ProfileName) bool {
	l := c.o.Live()
	id, known := l.Structure.ProfileID(name)
	if known && l.MaintenanceOf(id) != nil {
		return true
	}
	return known && l.AssessFor(id, c.o.Location).Withheld() && l.Active[name].Location != c.o.Location
}

// forget keeps a failed trial out of the next baseline, where it would look like an incident. The caller holds mu.
func (c *Canary) forget(all judges) {
	for name, j := range all {
		p := between(j.start, c.read(name))
		for i := range c.history[name] {
			r := &c.history[name][i]
			r.at = r.at.Add(time.Since(j.start.at))
			r.add(p.Counts, stats.Details{Limited: p.limited, Redirects: p.redirects, Relayed: p.relayed, OneClient: p.oneClient})
		}
	}
}
