package dnssec

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"meridian/internal/dnssec"
	"meridian/internal/network/dnswire"
	"meridian/node/current"
)

// resealInterval is how often the nodes are polled while the secrets key is being replaced.
const resealInterval = 5 * time.Second

// schedule spaces out the primary's checks. After a change, the pause between them grows
// from one second to dnssec.checkInterval.
type schedule struct {
	state                      string
	changed, checked, resealed time.Time
}

// due reports whether a check should start. state summarizes what the check depends on.
func (s *schedule) due(now time.Time, state string, interval time.Duration) bool {
	if state != s.state {
		s.state, s.changed = state, now
	}
	if now.Sub(s.checked).Round(time.Second) < min(s.checked.Sub(s.changed), interval) {
		return false
	}
	s.checked = now
	return true
}

// Step does the periodic work that is due. It must not be called concurrently.
func (k *Keys) Step(ctx context.Context) {
	l, records := k.opts.Publisher.Load(), k.load()
	if l == nil || len(records) == 0 {
		return
	}
	k.publish() // the secrets key may have become readable
	if l.Provisional() || k.opts.Ring() == nil || !k.opts.IsPrimary() {
		return
	}
	err := k.reseal(ctx)
	var state strings.Builder
	for _, origin := range signedZones(l.Service) {
		fmt.Fprint(&state, records[origin].Fingerprint(), records[origin].Progress.Servers)
	}
	if k.schedule.due(time.Now(), l.Version.Hash+state.String(), l.Service.DNSSEC.CheckInterval) {
		err = cmp.Or(k.advance(ctx, l), err)
	}
	if err != nil && ctx.Err() == nil {
		k.opts.Logger.Error("dnssec state not updated", "error", err)
	}
}

// advance checks the parents and the name servers, and takes the steps that are safe.
func (k *Keys) advance(ctx context.Context, l *current.Live) error {
	origins, before := signedZones(l.Service), k.load()
	parents := k.lookUpParents(ctx, origins)
	var nodes []polledNode
	if len(origins) > 0 {
		nodes = k.poll(ctx, k.messages(origins))
	}
	now, t := time.Now(), timing(l)
	_, err := k.update(slices.Collect(maps.Keys(before)), nil, func(r *record) error { // unsigned zones too; see needsWrite
		parent, signed := parents[r.Origin]
		// The results are outdated if the record has changed in the meantime.
		if signed && len(r.Sets) > 0 && r.locked == nil && r.Version == before[r.Origin].Version {
			r.Zone = r.Advance(now, t, compareNodes(now, nodes, *r), parent)
		}
		return ctx.Err()
	})
	for _, origin := range origins {
		k.reportSteps(before[origin].Zone, k.record(origin).Zone)
	}
	return err
}

func (k *Keys) reportSteps(before, after dnssec.Zone) {
	origin := after.Origin
	if id := after.Progress.Offered; id != "" && id != before.Progress.Offered && id == after.Current().ID {
		k.opts.Event("dnssec_ds_ready", subject(origin), "the parent zone can now publish %s DS %s", origin, after.Current().Keys[0].DS(origin))
	}
	for _, s := range before.Sets {
		if slices.Contains(after.History, "-"+s.ID) {
			k.opts.Event("dnssec_key_removed", subject(origin), "the rollover of %s is complete, and %s was deleted", origin, s.Keys[0])
		}
	}
}

func timing(l *current.Live) dnssec.Timing {
	c := l.Service.DNSSEC
	ttl := cmp.Or(c.CacheTime, time.Duration(l.View.LargestTTL())*time.Second)
	return dnssec.Timing{TTL: max(ttl, c.KeyTTL), Capped: c.CacheTime > 0, Margin: c.PropagationDelay}
}

// sealedWithOldKey lists the zones whose records are not encrypted with the first secrets key.
func (k *Keys) sealedWithOldKey() (out []dnswire.Name) {
	ring := k.opts.Ring()
	for origin, r := range k.load() {
		if ring != nil && r.locked == nil && r.sealedWith != ring.Current().ID() {
			out = append(out, origin)
		}
	}
	return out
}

// reseal encrypts the records with a new secrets key once all name servers have that key.
func (k *Keys) reseal(ctx context.Context) error {
	origins, id := k.sealedWithOldKey(), k.opts.Ring().Current().ID()
	if len(origins) == 0 || time.Since(k.schedule.resealed) < resealInterval {
		return nil
	}
	k.schedule.resealed = time.Now()
	if len(obstacles(k.poll(ctx, nil), id)) > 0 {
		return nil
	}
	_, err := k.update(origins, nil, func(r *record) error {
		r.sealedWith = id
		return nil
	})
	k.poll(ctx, k.messages(origins))
	return err
}
