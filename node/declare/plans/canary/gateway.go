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
	"meridian/node/state/snapshot"
	"meridian/routing"
)

const (
	judgeInterval = 50 * time.Millisecond
	// controlTime separates two attempts, so that a brief fault of the application does not fail both.
	controlTime = 1200 * time.Millisecond
)

// subject is a service, or one of its APIs. A small API that fails would not show in the sum of all.
type subject struct {
	profile routing.ProfileName
	api     string
}

func (s subject) String() string {
	if s.api != "" {
		return fmt.Sprintf("API %s of %s", s.api, s.profile)
	}
	return string(s.profile)
}

type baselines = map[subject]period

func (c *Canary) read(s subject) reading {
	g, r := c.o.Gateway(), reading{at: time.Now()}
	if s.api == "" {
		r.open, r.relayed = g.InFlight(), g.Stats().ProfileCounts(s.profile, false).Relayed
		for _, results := range g.Stats().Results(s.profile) {
			r.add(results.Counts(), results.Details())
		}
	} else if results := g.Stats().Profile(s.profile).API(s.api); results != nil {
		r.add(results.Counts(), results.Details())
	}
	return r
}

// subjects lists the subjects of a service, and has the gateway count their results.
func (c *Canary) subjects(s *configs.Service, id routing.ProfileID) []subject {
	name, apis := s.Plan.Profiles[id].Name, []string(nil)
	out := []subject{{profile: name}}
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

// baselines returns the recent results of those services on which this gateway can try a plan.
func (c *Canary) baselines(services Services) baselines {
	c.mu.Lock()
	defer c.mu.Unlock()
	out := baselines{}
	for s, past := range c.history {
		if slices.ContainsFunc(services[s.profile], c.o.Gateway().Stats().Profile(s.profile).HasServed) {
			if p := baseline(past, c.read(s)); p.isTestable() {
				out[s] = p
			}
		}
	}
	return out
}

// serve handles callTrial.
func (c *Canary) serve(ctx context.Context, _ cluster.NodeID, r request) (out response, err error) {
	if r.Progress != "" {
		c.progress.Store(&progress{r.Progress, time.Now().Add(r.Lease)})
	}
	before := c.baselines(r.Services)
	var lease time.Duration
	for _, p := range before {
		out.Rate, lease = out.Rate+p.rate(), max(lease, p.lease())
	}
	if r.Plan == nil || len(before) == 0 {
		return out, nil
	}
	c.trying.Lock()
	defer c.trying.Unlock()
	g, err := c.o.Compiler.CompileProposed(r.Plan, c.o.Live().Generation)
	if err != nil {
		return out, err
	}
	out.Evidence = c.tryTwice(ctx, g, before, min(r.Lease, lease))
	return out, nil
}

func (c *Canary) tryTwice(ctx context.Context, g *snapshot.Generation, before baselines, lease time.Duration) string {
	var first, second finding
	open := c.o.Gateway().InFlight()
	limits := c.o.WatchLimits(func() { first = c.try(ctx, g, before, lease, finding{}) })
	if first.evidence == "" && tightLimit(limits, nil, before) == "" {
		return ""
	}
	unfinished := uint64(max(0, c.o.Gateway().InFlight()-open)) // they may fail under the active plan
	start := map[subject]reading{}
	for name := range before {
		start[name] = c.read(name)
	}
	backoff.Sleep(ctx.Done(), controlTime/4) // open requests still run the policies of the trial
	existing := c.o.WatchLimits(func() { backoff.Sleep(ctx.Done(), controlTime*3/4) })
	wasTight := tightLimit(limits, existing, before) != ""
	if passed := first.evidence == "" && !wasTight; passed || ctx.Err() != nil {
		return first.evidence
	}
	for name, p := range before { // faults that continue under the active plan are not the new one's
		control := between(start[name], c.read(name))
		noisier := float64(control.Bad()+control.limited)/control.seconds > 2*float64(p.Bad()+p.limited)/p.seconds
		if noisier && control.Bad()+control.limited >= minBad+unfinished && control.rate() > p.rate()/2 {
			before[name] = control
		}
	}
	limits = c.o.WatchLimits(func() { second = c.try(ctx, g, before, secondLease, first) })
	if second.evidence == "" && wasTight {
		return tightLimit(limits, existing, before)
	}
	return second.evidence
}

// finding is the result of an attempt. It is the zero value if the plan has passed.
type finding struct {
	subject  subject
	evidence string
}

// try serves a plan until its lease ends or a service does clearly worse, and returns the evidence for that.
// The evidence of an earlier attempt stands unless requests succeed.
func (c *Canary) try(ctx context.Context, g *snapshot.Generation, before baselines, lease time.Duration, earlier finding,
) finding {
	open := c.o.Gateway().InFlight()
	restore := c.o.Serve(g)
	judges := map[subject]*judge{}
	for name, p := range before {
		start := c.read(name)
		judges[name] = &judge{p, start, start}
	}
	defer c.forget(judges)
	defer restore()
	for end, final := time.Now().Add(lease), false; !final && backoff.Sleep(ctx.Done(), judgeInterval); {
		final = !time.Now().Before(end)
		settled := final || c.o.Gateway().InFlight() <= open // requests that pile up may be about to fail
		for name, j := range judges {
			if c.isWithheld(name.profile) { // its requests are relayed on purpose
				continue
			}
			if evidence := j.evidence(c.read(name), final); evidence != "" {
				return finding{name, fmt.Sprintf("for %s, %s", name, evidence)}
			}
			recovered := settled && name == earlier.subject && j.hasRecovered(c.read(name), final)
			if recovered && !c.anyMostlyFails(judges, final) {
				earlier, end = finding{}, time.Now()
			}
		}
	}
	return earlier
}

// anyMostlyFails reports whether most requests of a subject fail. A small API can do so while its service recovers.
func (c *Canary) anyMostlyFails(judges map[subject]*judge, final bool) bool {
	for name, j := range judges {
		p := j.results(c.read(name))
		byChance := final && p.Bad() == 1
		if p.Bad() > p.Succeeded && !byChance && !c.isWithheld(name.profile) {
			return true
		}
	}
	return false
}

func (c *Canary) isWithheld(name routing.ProfileName) bool {
	l := c.o.Live()
	id, known := l.Structure.ProfileID(name)
	return known && l.AssessFor(id, c.o.Location).Withheld() && l.Active[name].Location != c.o.Location
}

// forget keeps a trial out of the next baseline, where its failures would look like an incident.
func (c *Canary) forget(judges map[subject]*judge) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, j := range judges {
		p := between(j.start, c.read(name))
		for i := range c.history[name] {
			r := &c.history[name][i]
			r.at = r.at.Add(time.Since(j.start.at))
			r.add(p.Counts, stats.Details{Limited: p.limited, Redirects: p.redirects, Relayed: p.relayed})
		}
	}
}
