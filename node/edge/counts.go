package edge

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/gateway"
	"meridian/node/current"
	"meridian/node/members"
	"meridian/routing"
)

// arrivalTime is how long one node may take to return its counts.
const arrivalTime = time.Second

// callArrive requests the counts of requests that arrived at a node's gateway.
const callArrive = "arrive"

// arriveAsked returns the counts of this node's gateway. The body is the location
// whose backends the caller is interested in; older versions send none.
func (ed *Edge) arriveAsked(_ context.Context, _ cluster.NodeID, body []byte) ([]byte, error) {
	if ed.Gateway == nil {
		return nil, fmt.Errorf("node %s has no gateway", ed.Config.Name)
	}
	out := &arrived{Counts: ed.Gateway.Counts(), Now: time.Now()}
	out.Activity = ed.activityHere(&out.Counts, string(body), out.Now)
	out.Streams = out.Activity.Open.TCPConnections + out.Activity.Open.UDPSessions
	return json.Marshal(out)
}

// arrived are the counts of a gateway, with its node's time when they were
// read.
type arrived struct {
	gateway.Counts
	Now      time.Time
	Streams  int       // open connections of listeners, for older versions
	Activity *activity // nil if the node runs an older version
}

// at converts the times in the counts to our clock, which shows now.
func (a *arrived) at(now time.Time) *arrived {
	if a.Now.IsZero() || a.Late.Last.IsZero() {
		return a
	}
	behind := now.Sub(a.Now)
	a.Late.Since = a.Late.Since.Add(behind)
	a.Late.Last = a.Late.Last.Add(behind)
	for i := range a.Late.Networks {
		a.Late.Networks[i].Last = a.Late.Networks[i].Last.Add(behind)
	}
	return a
}

// gatewayReport is the response of one gateway to callArrive.
type gatewayReport struct {
	node     string
	location routing.LocationName
	counts   *arrived // nil if the node did not respond
}

// askGateways requests the counts of the gateways in a location, and those of all
// other gateways too if everywhere is set. The result is sorted by node.
func (ed *Edge) askGateways(ctx context.Context, name routing.LocationName, everywhere bool) (out []gatewayReport) {
	gateways := slices.DeleteFunc(ed.members.Registered(), func(r members.Registration) bool {
		return !r.Has(intent.RoleGateway) || r.Place != name && !everywhere
	})
	counts, _ := members.AskAll[*arrived](ctx, ed.members, gateways, callArrive, []byte(name), arrivalTime, ed.arriveAsked)
	now := time.Now()
	for _, g := range gateways {
		r := gatewayReport{node: g.Name, location: g.Place}
		if c := counts[g.Name]; c != nil {
			r.counts = c.at(now)
		} else if g.State == intent.Leaving && g.Place != name {
			continue // it has shut down, so it has nothing open to backends
		}
		out = append(out, r)
	}
	slices.SortFunc(out, func(a, b gatewayReport) int { return strings.Compare(a.node, b.node) })
	return out
}

// ttlGrace is how much later than the TTL allows a client may come: browsers and
// connections keep addresses for a while.
const ttlGrace = 10 * time.Second

// shownNetworks is how many networks of late clients are listed.
const shownNetworks = 20

// ArrivalsOf combines the counts of a location's nodes. For a disabled location it
// also asks the other gateways, and decides whether it is safe to stop.
func (ed *Edge) ArrivalsOf(ctx context.Context, l *current.Live, name routing.LocationName) *api.Arrivals {
	off, since := l.Off(name), ed.OffSince(l, name)
	reports := ed.askGateways(ctx, name, off)
	out := sumArrivals(l, name, reports)
	check := newStopCheck(l, name, reports, since, time.Now())
	out.Backends, out.Unknown, out.Outdated = check.backends, check.unknown, check.outdated
	if !check.unmeasured {
		out.Open = &check.open
	}
	if !off {
		out.Text = api.Counted(out.Served, "request") + " served"
		return out
	}
	out.OffSince, out.Mode = api.Instant(since), "relay"
	if l.LossDrill(name) {
		out.Mode = "refuse"
	}
	out.SafeToStop, out.Text = check.result()
	return out
}

// sumArrivals adds up the requests that have arrived at the gateways of a location.
func sumArrivals(l *current.Live, name routing.LocationName, reports []gatewayReport) *api.Arrivals {
	out := &api.Arrivals{}
	var ages gateway.Histogram
	var last time.Time
	networks, keep := map[netip.Prefix]time.Time{}, map[netip.Prefix]time.Time{}
	for _, r := range reports {
		c := r.counts
		if c == nil || r.location != name {
			continue
		}
		out.Served += c.Outcomes[gateway.OutcomeHere].Requests
		out.Relayed += c.Outcomes[gateway.OutcomeRelayed].Requests
		out.Refused += c.Outcomes[gateway.OutcomeRefused].Requests
		ages = ages.Plus(c.Late.Seconds)
		if c.Late.Last.After(last) {
			last = c.Late.Last
		}
		for _, w := range c.Late.Networks {
			networks[w.Prefix] = w.Last
			if w.Last.After(c.Late.Since.Add(l.Index.LargestTTL + ttlGrace)) {
				keep[w.Prefix] = w.Last
			}
		}
	}
	out.Networks, out.From, out.LastLate = len(networks), newestNetworks(networks), api.Instant(last)
	out.PastTTL, out.PastFrom = len(keep), newestNetworks(keep)
	if ages.Count() > 0 {
		for _, q := range []struct {
			of   float64
			into **float64
		}{{0.5, &out.T50}, {0.95, &out.T95}, {0.99, &out.T99}} {
			age := ages.Quantile(q.of).Seconds()
			*q.into = &age
		}
	}
	return out
}

func newestNetworks(networks map[netip.Prefix]time.Time) []string {
	all := slices.SortedFunc(maps.Keys(networks), func(a, b netip.Prefix) int { return networks[b].Compare(networks[a]) })
	var out []string
	for _, p := range all[:min(shownNetworks, len(all))] {
		out = append(out, p.String())
	}
	return out
}
