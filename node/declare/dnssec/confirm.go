package dnssec

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/internal/dnssec"
	"meridian/internal/network/dnswire"
	"meridian/node/state/snapshot"
)

// assumedDSTTL is the TTL of a confirmed DS record if the operator gives none.
const assumedDSTTL = 48 * time.Hour

// ConfirmDS uses an operator's statement in place of a lookup in the parent zone.
// It refuses a statement that a lookup contradicts, unless the safety check dnssecParentDS is bypassed.
func (k *Keys) ConfirmDS(ctx context.Context, c api.DSConfirmation, t api.ChangeOptions) (api.Change, error) {
	if c.Absent == (c.Key != 0) {
		return api.Change{}, api.Errorf(api.Invalid, "give either the key tag of the parent's DS record (--key), or --absent")
	}
	l, origin, err := k.findZone(c.Zone)
	if err != nil {
		return api.Change{}, err
	}
	if !slices.Contains(allZones(l.Service), origin) {
		return api.Change{}, api.Errorf(api.Conflict, "%s is not a zone of this service; list the zones with meridian dnssec status", origin)
	}
	k.dsTable.Any.Refresh(ctx)
	if c.Absent {
		return k.confirmAbsent(ctx, l, origin, t)
	}
	return k.confirmKey(ctx, origin, c.Key, cmp.Or(time.Duration(c.TTL)*time.Second, l.Service.DNSSEC.CacheTime, assumedDSTTL), t)
}

// confirmAbsent needs no secrets key, because it is the last resort if that is lost.
func (k *Keys) confirmAbsent(ctx context.Context, l *snapshot.Live, origin dnswire.Name, t api.ChangeOptions) (api.Change, error) {
	out := k.newChange(origin, "ds", "absent", t)
	if k.offer(l.Service, origin) != "" {
		return out, api.Errorf(api.Conflict, "the CDS record of %s still asks the parent to publish a DS record; set deleteDS: true for this zone in dnssec.zones first", origin)
	}
	p := k.lookUpParent(ctx, origin)
	if len(p.DS) > 0 && !slices.Contains(t.Bypass, catalogue.CheckParentDS) {
		return out, contradiction(origin, p)
	}
	if t.DryRun {
		return out, nil
	}
	c, err := k.updateDS([]dnswire.Name{origin}, &out, func(_ dnswire.Name, s dnssec.DSState) dnssec.DSState {
		s.Seen, s.Dismissed = p.DS, nil
		s = s.Clear()
		s.Confirmed = true
		return s
	})
	return await(ctx, c, out, t, err)
}

func (k *Keys) confirmKey(ctx context.Context, origin dnswire.Name, tag int, ttl time.Duration, t api.ChangeOptions) (api.Change, error) {
	out := k.newChange(origin, "ds", fmt.Sprint(tag), t)
	if err := k.refresh(ctx); err != nil {
		return out, err
	}
	r := k.record(origin)
	set, ok := r.Find(tag)
	switch {
	case r.locked != nil:
		return out, api.Errorf(api.Conflict, "%s", lockedText(r))
	case !ok:
		return out, api.Errorf(api.Conflict, "%s has no CSK or KSK with the tag %d; see meridian dnssec status", origin, tag)
	}
	p := k.lookUpParent(ctx, origin)
	other := slices.ContainsFunc(p.DS, func(ds string) bool { return !r.Matches([]string{ds}, set) })
	if (other || p.Absent()) && !slices.Contains(t.Bypass, catalogue.CheckParentDS) {
		return out, contradiction(origin, p)
	}
	ds := []string{set.Keys[0].DS(origin)}
	confirmed := dnssec.Parent{DS: ds, Everywhere: ds, TTL: max(ttl, p.TTL), Confirmed: true}
	if t.DryRun {
		return out, nil
	}
	if _, err := k.updateDS([]dnswire.Name{origin}, nil, func(_ dnswire.Name, s dnssec.DSState) dnssec.DSState { return s.Raise().See(confirmed) }); err != nil {
		return out, err
	}
	c, err := k.update([]dnswire.Name{origin}, &out, func(r *record) error {
		r.Zone = r.Revive(confirmed)
		r.Parent = r.Parent.Observe(time.Now(), confirmed)
		return nil
	})
	return await(ctx, c, out, t, err)
}

func contradiction(origin dnswire.Name, p lookup) error {
	return api.Errorf(api.Conflict, "nothing was confirmed, because the parent of %s has the DS records %q (%s)", origin, p.DS, catalogue.CheckParentDS)
}
