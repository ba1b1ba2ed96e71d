package inspection

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/gateway/backend"
	"meridian/gateway/stats"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// activity is what a gateway reports about the traffic that stopping a location
// would affect. It has ages instead of times, because the clocks of nodes differ.
type activity struct {
	Open     api.OpenTraffic
	Uptime   time.Duration  // traffic before the node started is unknown
	Served   *time.Duration // time since the gateway last served a client while its location was disabled
	Backends []backendActivity
}

// backendActivity describes a gateway's use of one backend in the location being
// checked.
type backendActivity struct {
	Backend string
	Open    api.OpenTraffic
	Used    *time.Duration // time since the last attempt
}

// ageOf returns the time since t, or nil if t is zero.
func ageOf(t, now time.Time) *time.Duration {
	if t.IsZero() {
		return nil
	}
	return new(now.Sub(t))
}

// localActivity returns the activity of this gateway, including its use of the backends
// in a location.
func (in *Inspector) localActivity(c *stats.Counts, location string, now time.Time) activity {
	out := activity{Uptime: now.Sub(in.opts.Started), Served: ageOf(c.ServedWhileOff, now)}
	// The counters are not read atomically, so a difference can be negative. A connection
	// relayed by a peer is counted both as a tunnel of the gateway and as a connection of a
	// listener.
	out.Open.Requests = int(max(0, c.InFlight-c.Tunnels))
	out.Open.WebSockets = int(max(0, c.Tunnels-c.RelayedStreams))
	out.Open.TCPConnections, out.Open.UDPSessions = in.opts.Edge.Proxy().Open()
	for _, a := range in.opts.APIs.Pipeline().BackendState().Activity(location, now) {
		b := backendActivity{Backend: a.Backend, Used: ageOf(a.Last, now)}
		switch a.Kind {
		case backend.Requests:
			b.Open.Requests = a.Open
		case backend.Connections:
			b.Open.TCPConnections = a.Open
		case backend.Datagrams:
			b.Open.UDPSessions = a.Open
		}
		if a.Open > 0 || b.Used != nil && *b.Used < in.opts.QuietPeriod {
			out.Backends = append(out.Backends, b)
		}
	}
	return out
}

// stopCheck collects the evidence on whether a location is safe to stop.
// The quiet period starts again when one of the gateways that it depends on restarts.
type stopCheck struct {
	location    routing.LocationName
	hasBackends bool     // the plan has backends in the location, so every gateway has to report
	unmeasured  bool     // clients reach the location without passing through a Meridian gateway
	answered    []string // DNS answers that still lead to the location
	unplaced    []string // backends without a region
	now         time.Time
	quietPeriod time.Duration // Options.QuietPeriod

	open     api.OpenTraffic
	backends []api.BackendTraffic
	unknown  []string // nodes that did not respond

	quietSince time.Time // the latest event that restarts the waiting period
	quietEvent string    // describes that event
}

// newStopCheck evaluates the reports of gateways about a location that was
// disabled at offSince.
func newStopCheck(l *snapshot.Live, name routing.LocationName, reports []gatewayReport, offSince, now time.Time, quietPeriod time.Duration) *stopCheck {
	c := &stopCheck{location: name, answered: l.StillAnswered(l.Snapshot, name), now: now, quietPeriod: quietPeriod}
	c.hasBackends = slices.ContainsFunc(l.Service.Backends, func(b backend.Backend) bool { return b.Region == string(name) })
	for i := range l.Service.Backends {
		if b := &l.Service.Backends[i]; b.Region == "" {
			c.unplaced = append(c.unplaced, b.Name)
		}
	}
	if !slices.ContainsFunc(reports, func(r gatewayReport) bool { return r.location == name }) {
		id, _ := l.Structure.LocationID(name)
		c.unmeasured = !c.hasBackends || len(l.Snapshot.LocationState(id).Gateways) > 0
	}
	c.addAll(reports, offSince)
	return c
}

func (c *stopCheck) addAll(reports []gatewayReport, offSince time.Time) {
	c.event(offSince, "the location was disabled")
	for _, r := range reports {
		c.add(r)
	}
	slices.SortStableFunc(c.backends, func(a, b api.BackendTraffic) int { return cmp.Compare(a.Backend, b.Backend) })
}

func (c *stopCheck) add(r gatewayReport) {
	inside := r.location == c.location
	needed := inside || c.hasBackends
	if r.counts == nil {
		if needed {
			c.unknown = append(c.unknown, r.node)
		}
		return
	}
	a := r.counts.Activity
	if needed {
		c.event(c.now.Add(-a.Uptime), "node "+r.node+" started")
	}
	if !inside {
		c.addBackends(r, a.Backends)
		return
	}
	c.open.Add(a.Open)
	c.event(r.counts.Late.Last, "the last late client arrived")
	if a.Served != nil {
		c.event(c.now.Add(-*a.Served), "node "+r.node+" last served a client")
	}
}

func (c *stopCheck) addBackends(r gatewayReport, all []backendActivity) {
	for _, b := range all {
		t := api.BackendTraffic{Backend: b.Backend, Node: r.node, Location: string(r.location), Open: b.Open}
		if b.Used != nil {
			t.LastUsed = api.Instant(c.now.Add(-*b.Used))
			c.event(c.now.Add(-*b.Used), "node "+r.node+" last used backend "+b.Backend)
		}
		c.backends = append(c.backends, t)
	}
}

// event restarts the waiting period at the given time, unless a later event has already
// restarted it.
func (c *stopCheck) event(at time.Time, description string) {
	if at.After(c.quietSince) {
		c.quietSince, c.quietEvent = at, description
	}
}

// gaps lists the reasons why the evidence is incomplete.
func (c *stopCheck) gaps() (out []string) {
	if len(c.unknown) > 0 {
		out = append(out, "no response from "+strings.Join(c.unknown, ", "))
	}
	if c.unmeasured {
		out = append(out, "no Meridian gateway runs in the location, so its clients are not counted")
	}
	return out
}

// obstacles lists the known reasons not to stop the location.
func (c *stopCheck) obstacles() (out []string) {
	if len(c.answered) > 0 {
		out = append(out, c.answered[0])
	}
	if len(c.answered) > 1 {
		out = append(out, "other endpoints or records also point to it (run `meridian check` to list them)")
	}
	if !c.open.IsZero() {
		out = append(out, "open at its gateways: "+c.open.String())
	}
	var open api.OpenTraffic
	names := map[string]bool{}
	for _, b := range c.backends {
		if !b.Open.IsZero() {
			open.Add(b.Open)
			names[b.Backend] = true
		}
	}
	if !open.IsZero() {
		out = append(out, fmt.Sprintf("open from other gateways to its backends (%s): %s", strings.Join(slices.Sorted(maps.Keys(names)), ", "), open))
	}
	if quiet := c.now.Sub(c.quietSince); quiet < c.quietPeriod {
		out = append(out, fmt.Sprintf("%s %s ago (wait until there has been no traffic for %.0f min)", c.quietEvent, quiet.Round(time.Second), c.quietPeriod.Minutes()))
	}
	return out
}

// result reports whether the location is safe to stop, and explains why.
func (c *stopCheck) result() (safe bool, text string) {
	switch gaps, obstacles := c.gaps(), c.obstacles(); {
	case len(gaps) > 0:
		return false, "cannot tell whether it is safe to stop: " + strings.Join(append(gaps, obstacles...), "; ")
	case len(obstacles) > 0:
		return false, "not yet safe to stop: " + strings.Join(obstacles, "; ")
	}
	text = fmt.Sprintf("safe to stop: nothing is open, and there has been no traffic for %.0f min", c.quietPeriod.Minutes())
	if len(c.unplaced) > 0 {
		text += ". Backends without a region were not checked: " + configs.Listed(c.unplaced)
	}
	return true, text
}

// Drained reports whether a disabled location can be removed from the plan: its gateways
// have no clients left, and no other gateway uses its backends, if the removal deletes those.
func (in *Inspector) Drained(
	ctx context.Context, l *snapshot.Live, name routing.LocationName, deletesBackends bool,
) bool {
	reports := in.fetchCounts(ctx, name, deletesBackends)
	c := &stopCheck{location: name, hasBackends: deletesBackends, now: time.Now(), quietPeriod: in.opts.QuietPeriod}
	c.addAll(reports, l.OffSince(name))
	safe, _ := c.result()
	return safe && l.Assess(name).OutOfService()
}
