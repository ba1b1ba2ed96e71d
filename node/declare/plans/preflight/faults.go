package preflight

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"meridian/configs/plandiff"
	"meridian/internal/redact"
	"meridian/node/base/members/rpc"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

const (
	// Together, these must be less than callTimeout. The resources of the active plan need less
	// time, because the gateway is already using them.
	nextTimeout   = 5 * time.Second
	activeTimeout = time.Second

	probeTimeout    = 3 * time.Second
	probePause      = 200 * time.Millisecond
	maxReplacements = 256 // limits the open sockets
)

// fault is a need that a plan adds to a working route, and that a gateway cannot meet.
type fault struct {
	Need string `json:"need"` // its ID
	Text string `json:"text"`
}

// change is a need that a plan adds to a route.
type change struct {
	need
	old route
}

// findFaults tries what next adds to the routes that are in use.
func (c *Checker) findFaults(ctx context.Context, before, next *snapshot.Generation, ask request) (out response) {
	if ask.Probes {
		return c.probeChanges(ctx, before, next, ask)
	}
	if c.opts.Node.Cluster != nil && next.LeavesOut(c.opts.Node.Location) {
		return out
	}
	changes := changesOf(c.routesOf(before, ask.Secrets), c.routesOf(next, ask.Secrets), ask.Used)
	var added, active []need
	for _, ch := range changes {
		added = append(added, ch.need)
	}
	tried := results{}
	tried.try(ctx, added, nextTimeout)
	var unmet []change
	for _, ch := range changes {
		if tried.unmet(ch.need) {
			unmet, active = append(unmet, ch), slices.AppendSeq(active, maps.Values(ch.old.needs))
		} else if ch.shared {
			out.Shared = append(out.Shared, ch.id())
		}
	}
	tried.try(ctx, active, activeTimeout)
	for _, ch := range unmet {
		if r := ch.resources[0]; !c.broken(ch.old, tried) && !ch.losesNothing(tried) {
			out.Faults = append(out.Faults, fault{ch.id(), fmt.Sprintf("API %s cannot use %s: %v", ch.old.API.Name, r.name, tried[r.key])})
		}
	}
	return redact.Value(c.opts.Redactor, out) // the primary may not have the secrets key
}

func changesOf(before, next map[plandiff.TrafficKey]route, used []plandiff.TrafficKey) (out []change) {
	for _, key := range used {
		old, known := before[key]
		if !known {
			continue
		}
		successors := []route{next[key]}
		if next[key].needs == nil {
			successors = slices.DeleteFunc(slices.Collect(maps.Values(next)), func(r route) bool { return !r.replaces(old) })
		}
		for _, r := range successors {
			for id, n := range r.needs {
				if _, unchanged := old.needs[id]; !unchanged {
					out = append(out, change{n, old})
				}
			}
		}
	}
	return out
}

// broken reports whether a route of the active plan fails, because its policies lack something
// or none of its destinations works.
func (c *Checker) broken(r route, tried results) bool {
	works := func(r resource) bool { return tried[r.key] == nil && !c.opts.Gateway.BackendDown(r.backend) }
	serves := func(at routing.LocationName) bool { return inService(c.opts.Live(), at) }
	forwards, working := false, false
	for _, n := range r.needs {
		if n.destination {
			forwards, working = true, working || slices.ContainsFunc(n.resources, works) || slices.ContainsFunc(n.remote, serves)
		} else if tried.unmet(n) {
			return true
		}
	}
	return forwards && !working
}

// losesNothing reports whether an unmet need leaves requests to other locations that already
// serve them, as in a standby region whose own backend is not running.
func (ch change) losesNothing(tried results) bool {
	for _, n := range ch.old.needs {
		if n.destination && len(n.resources) > 0 && !tried.unmet(n) {
			return false
		}
	}
	return len(ch.remote) > 0
}

// results holds the result of each resource that was tried, by key.
type results map[string]error

// try checks the resources that have no result yet, concurrently.
func (tried results) try(ctx context.Context, needs []need, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var all []resource
	for _, n := range needs {
		for _, r := range n.resources {
			if _, known := tried[r.key]; !known {
				tried[r.key], all = nil, append(all, r)
			}
		}
	}
	_, errs := rpc.Each(all, func(r resource) (rpc.None, error) { return rpc.None{}, r.check(ctx) })
	for i, r := range all {
		tried[r.key] = errs[i]
	}
}

func (tried results) unmet(n need) bool {
	return len(n.resources) > 0 && !slices.ContainsFunc(n.resources, func(r resource) bool { return tried[r.key] == nil })
}
