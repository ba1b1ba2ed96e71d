package inspection

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/gateway/stats"
	"meridian/node/base/members"
	"meridian/node/base/members/rpc"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// countsTimeout is how long a node may take to return its counters.
const countsTimeout = time.Second

// callArrive is the RPC method that returns the request counters of a node's gateway.
const callArrive rpc.Method[[]byte, *gatewayCounts] = "arrive"

// serveCounts handles callArrive. The body names the location whose backends the caller
// is interested in.
func (in *Inspector) serveCounts(_ context.Context, _ cluster.NodeID, body []byte) (*gatewayCounts, error) {
	if in.opts.Edge.Gateway() == nil {
		return nil, fmt.Errorf("node %s has no gateway", in.opts.Node)
	}
	out := &gatewayCounts{Counts: in.opts.Edge.Gateway().Counts(), Now: time.Now()}
	out.Activity = in.localActivity(&out.Counts, string(body), out.Now)
	return out, nil
}

// gatewayCounts holds the counters of a gateway and the time at which its node read
// them.
type gatewayCounts struct {
	stats.Counts
	Now      time.Time
	Activity activity
}

// toLocalClock converts the times in the counters to this node's clock, whose current
// time is now.
func (a *gatewayCounts) toLocalClock(now time.Time) *gatewayCounts {
	if a.Late.Last.IsZero() {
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
	counts   *gatewayCounts // nil if the node did not respond
}

// fetchCounts requests the counters of the gateways in a location or, if everywhere is
// set, of all gateways. The result is sorted by node name.
func (in *Inspector) fetchCounts(ctx context.Context, name routing.LocationName, everywhere bool) (out []gatewayReport) {
	gateways := slices.DeleteFunc(in.opts.Peers.Registered(), func(r members.Registration) bool {
		return !r.Has(intent.RoleGateway) || r.Place != name && !everywhere
	})
	counts, _ := members.CallAll(ctx, in.opts.Peers, gateways, callArrive, []byte(name), countsTimeout, in.serveCounts)
	now := time.Now()
	for _, g := range gateways {
		r := gatewayReport{node: g.Name, location: g.Place}
		if c := counts[g.Name]; c != nil {
			r.counts = c.toLocalClock(now)
		} else if g.State == intent.Leaving && g.Place != name {
			continue // the node has shut down, so it has no open connections to backends
		}
		out = append(out, r)
	}
	slices.SortFunc(out, func(a, b gatewayReport) int { return strings.Compare(a.node, b.node) })
	return out
}

// ttlGrace is how long after the TTL has expired a client may still arrive without
// being reported as ignoring the TTL. Browsers and open connections keep using an
// address for a while.
const ttlGrace = 10 * time.Second

// shownNetworks is the maximum number of networks listed for late clients.
const shownNetworks = 20

// ArrivalsOf adds up the request counters of a location's gateways. For a disabled
// location it also queries all other gateways and decides whether the location is safe
// to stop.
func (in *Inspector) ArrivalsOf(ctx context.Context, l *snapshot.Live, name routing.LocationName) *api.Arrivals {
	off, since := l.Assess(name).OutOfService(), l.OffSince(name)
	reports := in.fetchCounts(ctx, name, off)
	out := sumArrivals(l, name, reports)
	check := newStopCheck(l, name, reports, since, time.Now(), in.opts.QuietPeriod)
	out.Backends, out.Unknown = check.backends, check.unknown
	if !check.unmeasured {
		out.Open = &check.open
	}
	if !off {
		out.Text = api.Counted(out.Served, "request") + " served"
		return out
	}
	out.OffSince, out.Mode = api.Instant(since), "relay"
	if l.Assess(name).Lost() {
		out.Mode = "refuse"
	}
	out.SafeToStop, out.Text = check.result()
	return out
}

// sumArrivals adds up the requests that have arrived at the gateways of a location.
func sumArrivals(l *snapshot.Live, name routing.LocationName, reports []gatewayReport) *api.Arrivals {
	out := &api.Arrivals{}
	var ages stats.Histogram
	var last time.Time
	networks, keep := map[netip.Prefix]time.Time{}, map[netip.Prefix]time.Time{}
	for _, r := range reports {
		c := r.counts
		if c == nil || r.location != name {
			continue
		}
		out.Served += c.Outcomes[stats.OutcomeHere].Requests
		out.Relayed += c.Outcomes[stats.OutcomeRelayed].Requests
		out.Refused += c.Outcomes[stats.OutcomeRefused].Requests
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
		quantile := func(q float64) *float64 { return new(ages.Quantile(q).Seconds()) }
		out.T50, out.T95, out.T99 = quantile(0.5), quantile(0.95), quantile(0.99)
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
