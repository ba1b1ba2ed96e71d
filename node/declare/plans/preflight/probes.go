package preflight

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	"meridian/configs"
	"meridian/gateway/backend"
	"meridian/healthprobe"
	"meridian/internal/backoff"
	"meridian/internal/redact"
	"meridian/node/base/members/rpc"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// server is a backend, an endpoint or a primaryCheck of one plan.
type server struct {
	healthprobe.Target
	backend *backend.Backend
	primary bool // status 503 passes
	skip    bool // this node cannot probe it before the plan is active
	down    bool // it is down or disabled in the active plan
}

// replacement lists the working servers that a plan removes from a group, and those that it adds.
type replacement struct{ removed, added []*server }

// replacements returns the changed groups, by an ID that is the same on all nodes.
func (c *Checker) replacements(before, next *snapshot.Generation, same unchanged) map[string]replacement {
	// Gateways respond according to the active plan, so they may fail a check that next makes valid.
	skipGateways := len(next.Service.APIs)+len(next.Service.Listeners) > 0 &&
		!before.Bundle.SameExcept(next.Bundle, "profiles", "profileDefaults", "records")
	old, out := c.groupsOf(before, same, skipGateways), map[string]replacement{}
	for name, servers := range c.groupsOf(next, same, skipGateways) {
		r, ids := replacement{}, []string(nil)
		for key, s := range old[name] {
			if servers[key] == nil && !s.down {
				r.removed, ids = append(r.removed, s), append(ids, string(s.ID))
			}
		}
		for key, s := range servers {
			if old[name][key] == nil {
				r.added, ids = append(r.added, s), append(ids, string(s.ID))
			}
		}
		if slices.Sort(ids); len(r.removed) > 0 && len(r.added) > 0 {
			out[fmt.Sprint(ids)] = r
		}
	}
	return out
}

// groupsOf lists the servers of each profile and backend by their checks, so that a rename is no change.
func (c *Checker) groupsOf(g *snapshot.Generation, same unchanged, skipGateways bool) map[string]map[string]*server {
	groups, l, here := map[string]map[string]*server{}, c.opts.Live(), c.opts.Node.Location
	add := func(s server, at routing.LocationName, names ...string) {
		s.down = s.down || l.Assess(at).OutOfService()
		key := s.Fingerprint()
		for _, name := range append(names, names[0]+"@"+string(at)) {
			if groups[name] == nil {
				groups[name] = map[string]*server{}
			}
			groups[name][key] = &s
		}
	}
	for i := range g.Service.Plan.Profiles {
		p := &g.Service.Plan.Profiles[i]
		for j := range p.Endpoints {
			if same.profiles[p.Name] {
				break
			}
			active, known := l.Structure.EndpointID(p.Name, p.Endpoints[j].Name)
			unused := !known || g.Service.Derived[p.Name] || l.EndpointSwitch(active) != routing.On
			for _, id := range g.TargetsOf(routing.ProfileID(i), j) {
				m, down := g.Index.Monitor[id], unused || l.Health(id) != routing.Up
				add(server{Target: m.Target, skip: m.Check.Gateway && skipGateways, down: down}, m.Location, string(p.Name))
			}
		}
		for _, k := range g.Service.PrimaryChecks[p.Name] {
			k.ID, k.Check.Timeout = healthprobe.TargetID(fmt.Sprint(p.Name, "/", k.Location, "/primaryCheck")), probeTimeout
			add(server{Target: k.Target, primary: true, skip: k.LocalOnly && k.Location != here}, k.Location, string(k.ID))
		}
	}
	c.addBackends(g, same, add)
	return groups
}

func (c *Checker) addBackends(g *snapshot.Generation, same unchanged, add func(server, routing.LocationName, ...string)) {
	if same.changed != nil && len(same.changed) == 0 {
		return
	}
	// While the services stay the same, any new backend may replace any removed one.
	all := fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, trafficKeys(g.Service), len(g.Service.Listeners))))
	listeners := listenersByBackend(g.Service)
	for i, probe := range g.Service.BackendProbes() {
		b, at := &g.Service.Backends[i], routing.LocationName(g.Service.Backends[i].Region)
		if same.changed != nil && !same.changed[b.URL.Hostname()] {
			continue
		}
		t := configs.BackendCheck(b, probe)
		remote := c.opts.Node.Gateway == nil || at != c.opts.Node.Location && len(g.Index.Gateways[at]) > 0
		down := !remote && c.opts.Gateway.BackendDown(b.Name)
		groups := append([]string{all, "backend " + b.Name}, listeners[strings.ToLower(b.Name)]...)
		add(server{Target: t, backend: b, skip: remote || t.ID == "", down: down}, at, groups...)
	}
}

// listenersByBackend returns a group for each port that leads to a backend, by its name in lower case.
func listenersByBackend(s *configs.Service) map[string][]string {
	out := map[string][]string{}
	add := func(name string, groups ...string) {
		out[strings.ToLower(name)] = append(out[strings.ToLower(name)], groups...)
	}
	for i := range s.Listeners {
		for _, name := range s.Listeners[i].Backends() {
			add(name, fmt.Sprint("port ", s.Listeners[i].Port, s.Listeners[i].Protocol))
		}
	}
	for i := range s.Pools {
		for _, m := range s.Pools[i].Members {
			add(m.Backend, out[strings.ToLower(s.Pools[i].Name)]...)
		}
	}
	return out
}

// probeChanges reports the groups in which fewer servers would work.
func (c *Checker) probeChanges(ctx context.Context, before, next *snapshot.Generation, ask request) (out response) {
	all := c.replacements(before, next, findUnchanged(before, next))
	ids := slices.Sorted(maps.Keys(all))[:min(len(all), maxReplacements)]
	passes, errs := rpc.Each(ids, func(id string) (bool, error) {
		r := all[id]
		passed, failures := c.probeUntil(ctx, next, r.added, len(r.removed), ask)
		if left := len(r.added) - len(failures); len(failures) > 0 && left < len(r.removed) {
			if worked, _ := c.probeUntil(ctx, before, r.removed, left+1, ask); worked > left {
				return false, errors.New(slices.Min(failures))
			}
		}
		return passed >= min(len(r.removed), len(r.added)), nil
	})
	for i, id := range ids {
		if errs[i] != nil {
			out.Faults = append(out.Faults, fault{id, redact.Value(c.opts.Redactor, errs[i].Error())})
		} else if passes[i] {
			out.Shared, out.Passed = append(out.Shared, id), len(out.Shared)+1 == len(ids)
		}
	}
	return out
}

// probeUntil probes servers until enough have passed. An inconclusive probe neither passes nor fails.
func (c *Checker) probeUntil(ctx context.Context, g *snapshot.Generation, all []*server, enough int, ask request,
) (int, []string) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	hasCredentials := func(t healthprobe.Target) bool { return t.Certificate != nil || len(t.Check.Values) > 0 }
	var passed atomic.Int64
	failures, _ := rpc.Each(all, func(s *server) (string, error) {
		if s.skip || !ask.Secrets && slices.ContainsFunc(s.Parts(), hasCredentials) {
			return "", nil
		}
		r := c.probe(ctx, g, *s)
		if r.Reason.Failure() && backoff.Sleep(ctx.Done(), probePause) {
			r = c.probe(ctx, g, *s)
		}
		if r.OK() && int(passed.Add(1)) >= enough {
			cancel()
		} else if r.Reason.Failure() {
			detail := strings.TrimPrefix(r.Detail, fmt.Sprintf("main check (%.60s): ", s.Check.Summary()))
			return fmt.Sprintf("%s fails %s: %s", s.ID, s.Check.Summary(), detail), nil
		}
		return "", nil
	})
	return int(passed.Load()), slices.DeleteFunc(failures, func(text string) bool { return text == "" })
}

func (c *Checker) probe(ctx context.Context, g *snapshot.Generation, s server) healthprobe.Result {
	shortened := s.Check.Timeout > probeTimeout
	s.Check.Timeout, s.EachAddress, s.Service, s.ID = min(s.Check.Timeout, probeTimeout), false, "", ""
	r := c.opts.Gateway.Probe(ctx, g.Service, s.backend, s.Target, c.opts.Prober())
	if s.primary && r.Status == http.StatusServiceUnavailable ||
		shortened && r.Reason == healthprobe.ReasonTimeoutHeaders { // it may only be slow
		r.Reason = healthprobe.ReasonOK
	}
	return r
}
