package dnssec

import (
	"context"
	"maps"
	"slices"
	"time"

	"meridian/dnsserver"
	"meridian/internal/dnssec"
	"meridian/internal/network/dnswire"
	"meridian/node/declare/delegation"
	"meridian/node/state/snapshot"
)

const (
	// firstLookupTimeout limits how long the parents can delay the start of a name server.
	firstLookupTimeout = 500 * time.Millisecond
	// maxClockError is half of the time by which signatures are backdated.
	maxClockError = 12 * time.Hour
)

// observation is what this process has seen of a zone's delegation. It is not stored, because
// stored state can come from an old backup.
type observation struct {
	checked   bool                   // a lookup was conclusive
	absent    bool                   // the parent has proved that it has no DS record
	delegated []dnsserver.NameServer // the last known delegation
	nsTTL     time.Duration

	// Reasons to leave the zone to other servers, which have shown that they sign it correctly.
	othersMatch []string // DS records that match their keys, but none of this node's
	wrongClock  bool
}

func (k *Keys) observation(origin dnswire.Name) observation {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.observations[origin]
}

// CheckParents looks for DS records before the first answer, in case the stored state is
// older than they are. If the parents are slow, Step completes the check. Until then, the name server
// answers from its stored state. Reserved names such as test and example.com are not checked at startup.
func (k *Keys) CheckParents() error {
	l := k.opts.Publisher.Load()
	if l == nil || !k.opts.NameServer {
		return nil
	}
	ctx, cancel := context.WithTimeout(k.opts.Group.Context(), firstLookupTimeout)
	defer cancel()
	origins := slices.DeleteFunc(k.watchedZones(l), delegation.NeverPublic)
	k.logFailure(k.survey(ctx, l, k.lookUpParents(ctx, origins), false))
	return nil
}

// watchedZones lists the zones whose parents are checked. For a zone that never had to do
// with DNSSEC, one conclusive lookup is enough.
func (k *Keys) watchedZones(l *snapshot.Live) []dnswire.Name {
	return slices.DeleteFunc(allZones(l.Service), func(origin dnswire.Name) bool {
		return !k.usesDNSSEC(l, origin) && (k.observation(origin).checked || delegation.NeverPublic(origin))
	})
}

func (k *Keys) usesDNSSEC(l *snapshot.Live, origin dnswire.Name) bool {
	return l.Service.DNSSECOf(origin).Enabled || k.hasRecord(origin) || k.dsState(origin).MayExist
}

// survey applies the results of lookups to the DS states and to this node's observations.
func (k *Keys) survey(ctx context.Context, l *snapshot.Live, found map[dnswire.Name]lookup, primary bool) error {
	origins := slices.Collect(maps.Keys(found))
	var nodes []polledNode
	if slices.ContainsFunc(origins, func(origin dnswire.Name) bool { return k.needsPeers(origin, found[origin], primary) }) {
		nodes = k.poll(ctx, nil)
	}
	_, err := k.updateDS(origins, nil, func(origin dnswire.Name, s dnssec.DSState) dnssec.DSState {
		return k.nextDSState(l, origin, s, found[origin], nodes, primary)
	})
	observed := forEach(ctx, origins, func(ctx context.Context, origin dnswire.Name) observation {
		return k.observe(ctx, l, origin, found[origin], nodes)
	})
	k.mu.Lock()
	maps.Copy(k.observations, observed)
	k.mu.Unlock()
	k.publish()
	return err
}

// needsPeers reports whether the survey of a zone depends on the other nodes' clocks or keys.
func (k *Keys) needsPeers(origin dnswire.Name, p lookup, primary bool) bool {
	return len(k.record(origin).Progress.Servers.Skewed) > 0 || p.contradictsClock() || k.observation(origin).wrongClock ||
		primary && p.Absent() && k.dsState(origin).MayExist
}

func (k *Keys) nextDSState(l *snapshot.Live, origin dnswire.Name, s dnssec.DSState, p lookup, nodes []polledNode, primary bool) dnssec.DSState {
	now, r := time.Now(), k.record(origin)
	switch {
	case !k.usesDNSSEC(l, origin) && !p.appliesTo(l.Service):
		return s
	case s.Offered == "" && !k.hasRecord(origin): // all nodes are refusing, so none waits for the primary or a margin
		return s.Observe(now, dnssec.Timing{}, p.Parent, false)
	case primary && len(compareNodes(now, nodes, r).Skewed) == 0:
		othersMaySign := slices.ContainsFunc(nodes, func(n polledNode) bool { return n.failure != "" || n.signs(origin) })
		return s.Observe(now, dsTiming(l.Service.DNSSEC), p.Parent, offers(l.Service.DNSSECOf(origin)) && (len(r.Sets) > 0 || othersMaySign))
	case primary || len(s.Seen) == 0:
		return s.See(p.Parent)
	}
	return s
}

// observe returns the next observation of a zone. A failed lookup changes no conclusion.
func (k *Keys) observe(ctx context.Context, l *snapshot.Live, origin dnswire.Name, p lookup, nodes []polledNode) observation {
	o := k.observation(origin)
	o.checked = p.complete() && (!p.found.Enforced || p.appliesTo(l.Service))
	if p.Error == "" || len(p.found.NameServers) > 0 {
		o.delegated, o.nsTTL = p.found.NameServers, time.Duration(p.found.NSTTL)*time.Second
	}
	ds := o.othersMatch
	if p.Error == "" || len(p.DS) > 0 {
		o.absent, ds = p.Absent(), p.DS
	}
	o.othersMatch = nil
	r := k.record(origin)
	answers := len(r.Sets) > 0 || k.onlyHasDS(l.Service, origin) // otherwise it refuses anyway
	if answers && r.Mismatch(ds) && !servedElsewhere(l.Service, origin, ds, o.delegated) &&
		k.anyValidates(ctx, origin, o.delegated, ds) {
		o.othersMatch = ds
	}
	o.wrongClock = wrongClock(time.Now(), origin, nodes, p.found.Validity)
	return o
}

// wrongClock reports whether a node that signs a zone has a very different time, which either
// a majority of the nodes or the parent's signature supports.
func wrongClock(now time.Time, origin dnswire.Name, nodes []polledNode, parent delegation.Validity) bool {
	return slices.ContainsFunc(nodes, func(n polledNode) bool {
		if !n.signs(origin) || n.Now.Sub(now).Abs() < maxClockError {
			return false
		}
		if parent.Contains(n.Now) != parent.Contains(now) {
			return parent.Contains(n.Now)
		}
		agree := 0
		for _, other := range nodes {
			if other.Now.Sub(n.Now).Abs() <= dnssec.MaxClockSkew {
				agree++
			}
		}
		return 2*agree > len(nodes)
	})
}
