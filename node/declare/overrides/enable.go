package overrides

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/gateway/gatewayconfig"
	"meridian/healthprobe"
	"meridian/internal/catalogue"
	"meridian/node/base/members"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// While a location is out of service, its gateways keep probing their backends, and the assessment has the
// results. But they respond to the health checks of profiles themselves, so those are run before it is enabled.

const (
	enableCheckTimeout = 4 * time.Second // for all health checks together
	enableCheckWorkers = 32
)

// enabling is a command that returns a location to some services.
type enabling struct {
	location routing.LocationName
	services []routing.ProfileID // those that are out of service there
	// intercepts is true if Meridian's gateways run there. The checks of other servers never stop.
	intercepts bool
	results    map[healthprobe.TargetID]healthprobe.Result
}

// probeEnabled runs the health checks of the services that commands enable. It is called without the lock, so
// that it delays no other change.
func (o *Overrides) probeEnabled(ctx context.Context, commands []intent.Command) (out []enabling) {
	l := o.opts.Publisher.Load()
	if l == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, enableCheckTimeout)
	defer cancel()
	for _, c := range commands {
		switch e, last := enablingOf(l, c), len(out)-1; {
		case len(e.services) == 0:
		case last >= 0 && out[last].location == e.location:
			out[last].services = append(out[last].services, e.services...)
		default:
			out = append(out, e)
		}
	}
	for i := range out {
		out[i].intercepts = slices.ContainsFunc(o.opts.Members.Registered(), members.IsGatewayIn(out[i].location))
		out[i].results = o.probe(ctx, l, out[i])
	}
	return out
}

// enablingOf returns the services that c may enable. There are none if c ends a drill, or skips the check.
func enablingOf(l *snapshot.Live, c intent.Command) (e enabling) {
	if c.Drill || c.Text == snapshot.True || slices.Contains(c.Bypass, catalogue.CheckDegraded) {
		return e
	}
	if id, location, ok := l.ProfileLocationOf(c.Object); ok && c.Property == intent.DisableLocation {
		e.location, e.services = location, []routing.ProfileID{id}
	} else if c.Object.Kind() == "location" && c.Property == intent.DisableGateway {
		e.location, e.services = routing.LocationName(c.Object.Name()), slices.Clone(l.Service.Services)
	}
	e.services = slices.DeleteFunc(e.services, func(id routing.ProfileID) bool {
		a, used := l.AssessProfile(id)[e.location]
		return !used || !a.OutOfService() || l.MaintenanceOf(id) != nil
	})
	return e
}

// interceptedChecks lists the health checks of a service that a disabled gateway does not pass on to it.
func (e enabling) interceptedChecks(l *snapshot.Live, service routing.ProfileID) (out []*configs.Monitor) {
	if !e.intercepts {
		return nil
	}
	for _, endpoint := range l.EndpointsIn(e.location, l.Tree(service)...) {
		for _, id := range l.TargetsOf(l.Structure.Endpoint(endpoint)) {
			if m := l.Index.Monitor[id]; m.Service == "" && slices.ContainsFunc(m.Parts(), isIntercepted) {
				out = append(out, m)
			}
		}
	}
	return out
}

func isIntercepted(t healthprobe.Target) bool {
	isRequest := t.Check.Gateway && t.Check.Protocol.Takes(healthprobe.SettingHeaders)
	return isRequest && !strings.HasPrefix(t.Check.Path, gatewayconfig.StatusPath)
}

// probe runs each of the intercepted checks once, and repeats those that fail.
func (o *Overrides) probe(ctx context.Context, l *snapshot.Live, e enabling) map[healthprobe.TargetID]healthprobe.Result {
	results := map[healthprobe.TargetID]healthprobe.Result{}
	var todo []*configs.Monitor
	for _, id := range e.services {
		for _, m := range e.interceptedChecks(l, id) {
			if _, listed := results[m.ID]; !listed && l.Health(cmp.Or(m.Refines, m.ID)) != routing.Down {
				results[m.ID], todo = healthprobe.Result{Reason: healthprobe.ReasonLocal}, append(todo, m)
			}
		}
	}
	var mu sync.Mutex
	var workers sync.WaitGroup
	for part := range slices.Chunk(todo, len(todo)/enableCheckWorkers+1) {
		workers.Go(func() {
			for _, m := range part {
				r := o.opts.Probe(ctx, m.AsDirect())
				if r.Reason.Failure() {
					r = o.opts.Probe(ctx, m.AsDirect())
				}
				if ctx.Err() != nil {
					return
				}
				mu.Lock()
				results[m.ID] = r
				mu.Unlock()
			}
		})
	}
	workers.Wait()
	return results
}

// checkEnabled refuses to enable a location in which a service fails while it works elsewhere, unless another
// service needs the location. It returns warnings about what it has let through, or could not check.
func (o *Overrides) checkEnabled(l, next *snapshot.Live, e enabling) (out []api.Finding, err error) {
	warn := func(format string, args ...any) {
		out = append(out, api.Finding{Rule: catalogue.CheckDegraded, Severity: "warning", Text: fmt.Sprintf(format, args...)})
	}
	next.Snapshot = next.SnapshotFrom(l, snapshot.Changes{Nodes: true})
	var failing, harmed, unchecked []string
	var example string
	isRepair, isSilent := false, o.isOutOfContact(e.location)
	for _, id := range e.services {
		if next.AssessFor(id, e.location).Disabled() {
			continue
		}
		p := &l.Service.Plan.Profiles[id]
		name, hasAlternative := string(p.Name), worksElsewhere(l, id, e.location)
		switch why, checked := e.faultOf(l, id); {
		case why == "":
			isRepair = isRepair || !hasAlternative || p.ConfinesByGeography()
			if !checked || isSilent {
				unchecked = append(unchecked, name)
			}
		case hasAlternative && !p.SingleActive: // a standby gets no requests until it passes its checks
			harmed, example = append(harmed, name), cmp.Or(example, name+": "+why)
			fallthrough
		default:
			failing = append(failing, name)
		}
	}
	if len(harmed) > 0 && !isRepair {
		return nil, api.Errorf(api.Conflict, "the health checks of %s fail in %s (%s). "+
			"Repair that first, or use --bypass %s with a reason", configs.Listed(harmed), e.location, example, catalogue.CheckDegraded)
	}
	if len(failing) > 0 {
		warn("the health checks of %s fail in %s", configs.Listed(failing), e.location)
	}
	if len(unchecked) > 0 {
		warn("the health checks of %s could not be run in %s, because its gateways did not respond to this node",
			configs.Listed(unchecked), e.location)
	}
	return out, nil
}

// faultOf says why a service fails in the location, or returns "". checked is false if evidence is missing.
func (e enabling) faultOf(l *snapshot.Live, service routing.ProfileID) (why string, checked bool) {
	a := l.AssessFor(service, e.location)
	backendsFail := a.Application == snapshot.BackendsDown || a.Application == snapshot.SomeBackendsDown
	switch {
	case a.Application == snapshot.NoBackends: // the gateways there use other locations' backends, unlike a direct check
		return "", true
	case backendsFail && !hasDisabledBackend(l, service, e.location):
		return a.Application.String(), true
	case a.Health == routing.Down && !e.intercepts:
		return "its endpoints there are down", true
	}
	checks := e.interceptedChecks(l, service)
	for _, m := range checks {
		switch r, ran := e.results[m.ID]; {
		case !ran:
		case r.OK():
			return "", true
		case r.Reason.Failure() && r.Reason.Answered() && r.Reason != healthprobe.ReasonRefused:
			why = m.Check.Summary() + ": " + cmp.Or(r.Detail, string(r.Reason))
		}
	}
	return why, len(checks) == 0
}

// hasDisabledBackend reports whether an operator has disabled one of a service's backends in a location. The
// gateways report it as unusable too, whatever its probes say.
func hasDisabledBackend(l *snapshot.Live, service routing.ProfileID, at routing.LocationName) bool {
	used := sync.OnceValue(func() map[string]bool { return l.BackendsOf(l.Service.Uses[service]) })
	for t, e := range l.Outcome.Effective {
		if t.Property != intent.BackendStatus || e.Text != snapshot.Disabled {
			continue
		}
		if i := slices.Index(l.Index.Backends, strings.ToLower(t.Object.Name())); i >= 0 {
			if region := l.Service.Backends[i].Region; (region == "" || region == string(at)) && used()[l.Index.Backends[i]] {
				return true
			}
		}
	}
	return false
}

func worksElsewhere(l *snapshot.Live, service routing.ProfileID, except routing.LocationName) bool {
	if _, failing := l.Applications.Failing[l.Service.Plan.Profiles[service].Name]; failing {
		return false
	}
	for location, a := range l.AssessProfile(service) {
		if location != except && a.Serves() && a.Application == snapshot.NoFault {
			return true
		}
	}
	return false
}

// isOutOfContact reports whether a location has nodes with gateways, and none of them is reporting.
func (o *Overrides) isOutOfContact(at routing.LocationName) bool {
	isGateway := members.IsGatewayIn(at)
	for r := range members.InContact(o.opts.Members, time.Now()) {
		if isGateway(r) {
			return false
		}
	}
	return slices.ContainsFunc(o.opts.Members.Registered(), isGateway)
}
