package upstream

import (
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"

	"meridian/internal/network/dnswire"
	"meridian/node/current"
	"meridian/routing"
)

// decided caches the answers to names in our zones, for as long as one publish
// is in service.
type decided struct {
	live  *current.Live
	count atomic.Int32
	names sync.Map // dnswire.Name to current.OwnAnswer
}

// maxDecided bounds the names in this cache: policies may build names from what
// clients send.
const maxDecided = 1024

// decide returns the answer to a name in one of our zones, for a client at this
// node's location; ours is false for other names.
func (h *Names) decide(name dnswire.Name) (answer current.OwnAnswer, ours bool) {
	l := h.Live()
	if l == nil || !l.Holds(name) {
		return answer, false
	}
	d := h.own.Load()
	if d == nil || d.live != l {
		d = &decided{live: l}
		h.own.Store(d)
	}
	if known, ok := d.names.Load(name); ok {
		return known.(current.OwnAnswer), true //nolint:forcetypeassert // nothing else is stored
	}
	answer = l.AnswerOwn(name, h.client(l))
	if d.count.Add(1) <= maxDecided {
		d.names.Store(name, answer)
	}
	return answer, true
}

// placement is a client network at this node's location. It is kept across new
// client tables as long as the plan and its ranking stay the same.
type placement struct {
	plan   *routing.Plan
	rank   []routing.LocationID // of the client, when it was picked
	client netip.Prefix
}

// client returns a client network that is located where this node is: names are
// resolved as for a client there.
func (h *Names) client(l *current.Live) netip.Prefix {
	table := l.Structure.Clients()
	rankOf := func(client netip.Prefix) []routing.LocationID {
		return table.Info(table.Class(table.Find(client.Addr()))).Rank
	}
	if p := h.placed.Load(); p != nil && p.plan == l.Structure.Plan() && slices.Equal(p.rank, rankOf(p.client)) {
		return p.client
	}
	client := h.clientFor(l, table)
	h.placed.Store(&placement{l.Structure.Plan(), rankOf(client), client})
	return client
}

// clientFor picks the block of the table that ranks the locations as seen from
// this node's location; if there is none, this gateway's own address.
func (h *Names) clientFor(l *current.Live, table *routing.ClientTable) netip.Prefix {
	here, known := l.Structure.LocationID(h.Location)
	own := netip.PrefixFrom(h.Advertised, h.Advertised.BitLen())
	if !known || l.Inside(h.Location, h.Advertised) {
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
