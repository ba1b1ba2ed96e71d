package upstream

import (
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"

	"meridian/internal/network/dnswire"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// answerCache caches the answers for names in our own zones. It is valid for one
// published snapshot.
type answerCache struct {
	live  *snapshot.Live
	count atomic.Int32
	names sync.Map // dnswire.Name to snapshot.OwnAnswer
}

// maxCachedAnswers limits the size of the cache, because policies can build names from
// client input.
const maxCachedAnswers = 1024

// answerLocally resolves a name in one of our own zones as DNS would for a client in
// this node's location. ours is false if the name is in no such zone.
func (n *Names) answerLocally(name dnswire.Name) (answer snapshot.OwnAnswer, ours bool) {
	l := n.opts.Live()
	if l == nil || !l.InOwnZone(name) {
		return answer, false
	}
	d := n.own.Load()
	if d == nil || d.live != l {
		d = &answerCache{live: l}
		n.own.Store(d)
	}
	if known, ok := d.names.Load(name); ok {
		return known.(snapshot.OwnAnswer), true //nolint:forcetypeassert // nothing else is stored
	}
	answer = n.resolveOwn(l, name)
	if d.count.Add(1) <= maxCachedAnswers {
		d.names.Store(name, answer)
	}
	return answer, true
}

// resolveOwn resolves a name without the cache. If its profile has residency, the answer is
// within the boundary of this node's location.
func (n *Names) resolveOwn(l *snapshot.Live, name dnswire.Name) snapshot.OwnAnswer {
	client := n.client(l)
	if profile, ok := l.Service.ProfileResolving(string(name)); ok {
		if client, ok = l.Structure.ResidentClient(profile, client, n.opts.Location); !ok {
			return snapshot.OwnAnswer{Err: fmt.Errorf("resolving %s: no known network is in the residency boundary of %s", name, n.opts.Location)}
		}
	}
	return l.AnswerOwn(name, client)
}

// placement is a client network that represents this node's location. It is reused when
// the client table is rebuilt, as long as the plan and the network's ranking of
// locations are unchanged.
type placement struct {
	plan   *routing.Plan
	rank   []routing.LocationID // the network's ranking of locations when it was chosen
	client netip.Prefix
}

// client returns a client network in this node's location. Names in our own zones are
// resolved as if the query came from that network.
func (n *Names) client(l *snapshot.Live) netip.Prefix {
	table := l.Structure.Clients()
	rankOf := func(client netip.Prefix) []routing.LocationID {
		return table.Info(table.Class(table.Find(client.Addr()))).Rank
	}
	if p := n.placed.Load(); p != nil && p.plan == l.Structure.Plan() && slices.Equal(p.rank, rankOf(p.client)) {
		return p.client
	}
	client := n.clientFor(l, table)
	n.placed.Store(&placement{l.Structure.Plan(), rankOf(client), client})
	return client
}

// clientFor picks a network from the client table that ranks the locations as they are
// seen from this node's location. If there is none, it returns the gateway's own
// address.
func (n *Names) clientFor(l *snapshot.Live, table *routing.ClientTable) netip.Prefix {
	here, known := l.Structure.LocationID(n.opts.Location)
	own := netip.PrefixFrom(n.opts.Advertised, n.opts.Advertised.BitLen())
	if !known || l.Inside(n.opts.Location, n.opts.Advertised) {
		return own
	}
	class, found := l.NearestClass(table, here)
	for i := 0; found && i < table.Len(); i++ {
		if b := routing.BlockID(i); table.Class(b) == class { //nolint:gosec // the table has as many
			return table.Prefix(b)
		}
	}
	return own
}
