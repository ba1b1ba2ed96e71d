package dnssec

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/internal/dnssec"
	"meridian/internal/network/dnswire"
	"meridian/node/state/snapshot"
)

// resealInterval is how often the nodes are polled while the secrets key is being replaced.
const resealInterval = 5 * time.Second

// registrarDelay is how long a DS record may take from the operator to the parent zone.
// If dnssec.cacheTime is set, it is used instead.
const registrarDelay = 48 * time.Hour

// schedule spaces out the checks. After a change, the pause between them grows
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
	l := k.opts.Publisher.Load()
	if l == nil {
		return
	}
	k.publish() // the secrets key may have become readable
	primary := !l.Provisional() && k.role.IsPrimary()
	hasRing := k.opts.Ring() != nil
	k.logFailure(errors.Join(k.rewriteDropped(), k.followPlan(l.Service, primary), k.noteUnsigned()))
	if primary && hasRing {
		k.logFailure(k.reseal(ctx))
	}
	origins := k.watchedZones(l)
	var state strings.Builder
	for _, origin := range origins {
		r := k.record(origin)
		fmt.Fprint(&state, r.Fingerprint(), r.Progress.Servers, r.Parent.DS, k.dsState(origin).MayExist)
	}
	if !primary && !k.opts.NameServer || !k.schedule.due(time.Now(), l.Version.Hash+state.String(), l.Service.DNSSEC.CheckInterval) {
		return
	}
	before := k.load()
	parents := k.lookUpParents(ctx, origins)
	if k.opts.Publisher.Load().Service.Hash != l.Service.Hash {
		return
	}
	k.logFailure(k.survey(ctx, l, parents, primary))
	if primary && hasRing {
		k.logFailure(errors.Join(k.advance(ctx, l, before, parents), k.createPostponed(l, parents)))
	}
}

func (k *Keys) logFailure(err error) {
	if err != nil && k.opts.Group.Context().Err() == nil {
		k.opts.Logger.Error("dnssec state not updated", "error", err)
	}
}

// noteUnsigned records the signed zones that this name server serves without their key. A
// primary that lacks the key cannot note that in the record of the keys.
func (k *Keys) noteUnsigned() error {
	l := k.opts.Publisher.Load()
	origins := slices.DeleteFunc(signedZones(l.Service), func(origin dnswire.Name) bool {
		_, signed := l.ZoneKeys[origin]
		return signed || !k.opts.NameServer || !k.hasRecord(origin)
	})
	_, err := k.updateDS(origins, nil, func(_ dnswire.Name, s dnssec.DSState) dnssec.DSState {
		s.ServedUnsigned = true
		return s
	})
	return err
}

// advance checks the name servers, and takes the steps that are safe. before has the records
// from before the parents were queried.
func (k *Keys) advance(ctx context.Context, l *snapshot.Live, before map[dnswire.Name]record, parents map[dnswire.Name]lookup) error {
	origins := slices.DeleteFunc(slices.Collect(maps.Keys(parents)), func(origin dnswire.Name) bool {
		return len(before[origin].Sets) == 0 || before[origin].locked != nil
	})
	var nodes []polledNode
	if len(origins) > 0 {
		nodes = k.poll(ctx, k.messages(origins))
	}
	next := forEach(ctx, origins, func(ctx context.Context, origin dnswire.Name) dnssec.Zone {
		return k.nextZone(ctx, l, before[origin], parents[origin], nodes)
	})
	if err := k.announceOffers(ctx, l, before, next); err != nil {
		return err
	}
	var advanced []dnswire.Name
	_, err := k.update(slices.Collect(maps.Keys(before)), nil, func(r *record) error { // all zones; see needsWrite
		// The results are outdated if the record has changed in the meantime.
		if z, ok := next[r.Origin]; ok && r.locked == nil && sameJSON(r.Zone, before[r.Origin].Zone) {
			r.Zone, advanced = z, append(advanced, r.Origin)
		}
		return ctx.Err()
	})
	if err != nil {
		return err
	}
	for _, origin := range advanced {
		k.reportSteps(before[origin].Zone, next[origin])
	}
	_, err = k.updateDS(advanced, nil, func(origin dnswire.Name, s dnssec.DSState) dnssec.DSState {
		if servers := next[origin].Progress.Servers; servers.Different && len(servers.Pending()) == 0 { // the wait has restarted
			s.ServedUnsigned = false
		}
		return s
	})
	return err
}

func (k *Keys) nextZone(ctx context.Context, l *snapshot.Live, r record, p lookup, nodes []polledNode) dnssec.Zone {
	if r.Zone = r.Revive(p.Parent); !l.Service.DNSSECOf(r.Origin).Enabled {
		return r.Zone
	}
	servers := compareNodes(time.Now(), nodes, r)
	servers.Different = servers.Different || k.dsState(r.Origin).ServedUnsigned
	if p.contradictsClock() {
		servers.Behind = append(servers.Behind, "the parent's signatures are not valid by the clock of node "+k.opts.Node)
	}
	if len(r.Sets) > 1 || !r.Matches(p.DS, r.Current()) { // otherwise there is no step to take
		servers = k.compareDelegated(ctx, l.Service, r.Zone, servers)
	}
	return r.Advance(time.Now(), timing(l), servers, p.Parent)
}

// announceOffers stores on all name servers that a DS record may exist, before it is offered.
func (k *Keys) announceOffers(ctx context.Context, l *snapshot.Live, before map[dnswire.Name]record, next map[dnswire.Name]dnssec.Zone) error {
	origins := slices.DeleteFunc(slices.Collect(maps.Keys(next)), func(origin dnswire.Name) bool {
		return next[origin].OfferedDS() == before[origin].OfferedDS() || !offers(l.Service.DNSSECOf(origin))
	})
	if len(origins) == 0 {
		return nil
	}
	if _, err := k.updateDS(origins, nil, func(origin dnswire.Name, s dnssec.DSState) dnssec.DSState { return s.Offer(next[origin].OfferedDS()) }); err != nil {
		return err
	}
	return k.storeDS(ctx)
}

func (k *Keys) reportSteps(before, after dnssec.Zone) {
	origin := after.Origin
	if id := after.Progress.Offered; id != "" && id != before.Progress.Offered && id == after.Current().ID {
		k.opts.Event(catalogue.DNSSECDSReady, subject(origin), "the parent zone can now publish %s DS %s", origin, after.Current().Keys[0].DS(origin))
	}
	if len(after.Sets) > len(before.Sets) {
		k.opts.Event(catalogue.DNSSECKeyAdded, subject(origin), "the deleted %s signs %s again, because the parent zone has its DS record", after.Sets[0].Keys[0], origin)
	}
	for _, s := range before.Sets {
		if slices.Contains(after.History, "-"+s.ID) {
			k.opts.Event(catalogue.DNSSECKeyRemoved, subject(origin), "the rollover of %s is complete, and %s was deleted", origin, s.Keys[0])
		}
	}
}

func timing(l *snapshot.Live) dnssec.Timing {
	c := l.Service.DNSSEC
	largest := l.View.LargestTTL()
	for _, keys := range l.Service.ForeignKeys { // the other provider serves its DNSKEY set with this TTL
		largest = max(largest, keys[0].TTL)
	}
	ttl := cmp.Or(c.CacheTime, time.Duration(largest)*time.Second)
	t := dsTiming(c)
	t.TTL, t.Capped = max(ttl, c.KeyTTL), c.CacheTime > 0
	return t
}

// dsTiming returns the times that the DS state depends on. A cached key can outlive its DS
// record by one TTL, and can validate the key of a nested zone just before it expires.
func dsTiming(c configs.DNSSEC) dnssec.Timing {
	return dnssec.Timing{Margin: c.PropagationDelay, Registrar: cmp.Or(c.CacheTime, registrarDelay), Trust: 2 * c.KeyTTL}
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
