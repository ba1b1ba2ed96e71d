package cluster

import (
	"encoding/binary"
	"slices"
	"strings"
	"time"

	"meridian/internal/await"
)

// A renewal is a short message that confirms that a record is still current. It saves the author
// from signing and sending unchanged content, such as probe results, every second.
//
// A renewal has six bytes of the record's checksum, and two bytes for the record's age when it was
// renewed. Receivers keep the highest age, so a late or repeated renewal cannot make a dead author
// look alive.
const (
	renewalBytes = 8
	renewalMask  = 1<<16 - 1 // selects the age in an encoded renewal
	renewalUnit  = 20 * time.Millisecond

	// renewalPrefix is prepended to a record kind to mark a payload as renewals rather than a
	// record.
	renewalPrefix = "+"
	// renewalsPerItem limits the size of a batch of renewals, so that several batches fit in one
	// packet.
	renewalsPerItem = 64

	// rewriteAfter is the age at which Renew starts to fail, so that the author must write the
	// record again. Each record adds up to 100% jitter, so that nodes do not all write in the same
	// second.
	rewriteAfter = time.Minute
	// forwardRenewalsFor is how long a record's latest renewal is included in heartbeat messages.
	forwardRenewalsFor = 30 * time.Second
)

// SinceRenewal returns the time since the record was last renewed. If it never was, the result is
// its age.
func (r *Record) SinceRenewal() time.Duration { return r.Age - r.Renewed }

// Renew confirms that this node's record for key is still current, without rewriting it. If Renew
// returns false, the caller must write the record again. The ledger's kind must be in
// Options.Renewable.
func (l *Ledger) Renew(key string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, h := range l.at(key) {
		age := time.Since(l.epoch) - h.born
		if h.own && age < rewriteAfter+time.Duration(h.sum%uint64(rewriteAfter)) {
			h.renewed = age.Truncate(renewalUnit)
			return true
		}
	}
	return false
}

// Renewals returns the encoded renewals that are younger than a limit.
func (l *Ledger) Renewals(limit time.Duration) (encoded []byte) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	now := time.Since(l.epoch)
	for id, h := range l.byChecksum {
		if h.renewed > 0 && now-h.born-h.renewed < limit {
			encoded = binary.BigEndian.AppendUint64(encoded, id|uint64(h.renewed/renewalUnit))
		}
	}
	return encoded
}

// MergeRenewals applies the result of another node's Renewals. It ignores renewals of
// records that this ledger does not hold. from is the sender, or empty if it is unknown.
func (l *Ledger) MergeRenewals(from NodeID, encoded []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Since(l.epoch)
	for ; len(encoded) >= renewalBytes; encoded = encoded[renewalBytes:] {
		renewal := binary.BigEndian.Uint64(encoded)
		h, renewed := l.byChecksum[renewal&^renewalMask], time.Duration(renewal&renewalMask)*renewalUnit
		if h == nil || renewed <= h.renewed {
			continue
		}
		// The author's monotonic clock stops while its machine is suspended. Afterwards, the ages
		// in its renewals are too low, so the renewals look old to this node. If the record was
		// renewed before and a newer renewal comes directly from the author, that renewal must be
		// recent. Move the record's creation time forward to match it.
		if earliest := now - renewed - helloEvery; h.born < earliest && h.renewed > 0 && IDOf(h.record.Author) == from {
			h.born = earliest
		}
		h.renewed, h.born = renewed, min(h.born, now-renewed) // a renewal cannot be in the future
	}
}

// Heartbeat should be called every second, when this node renews its records. The cluster sends its
// heartbeat messages shortly afterwards, so that they carry the newest renewals.
func (c *Cluster) Heartbeat() { await.Signal(c.gossip.heartbeat) }

// renewals returns the recent renewals for records of kind k, in batches that fit in a packet.
// Renewals older than limit are left out.
func (g *gossip) renewals(k Kind, limit time.Duration) (items []item) {
	if !slices.Contains(g.o.Renewable, k) {
		return nil
	}
	for chunk := range slices.Chunk(g.o.States[k].Renewals(limit), renewalsPerItem*renewalBytes) {
		items = append(items, item{renewalPrefix + k, chunk})
	}
	return items
}

// readRenewals merges the renewals among items, rejecting the kinds listed in except.
func (g *gossip) readRenewals(from NodeID, items []item, except []Kind) {
	for _, i := range items {
		name, isRenewal := strings.CutPrefix(string(i.kind), renewalPrefix)
		switch k := Kind(name); {
		case !isRenewal || !slices.Contains(g.o.Renewable, k):
		case slices.Contains(except, k):
			g.refuse("unproved", errStreamOnly)
		default:
			g.o.States[k].MergeRenewals(from, i.body)
		}
	}
}
