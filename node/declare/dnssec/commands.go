package dnssec

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/internal/dnssec"
	"meridian/internal/network/dnswire"
	"meridian/node/base/replica"
	"meridian/node/state/snapshot"
)

// maxKeySets limits the signatures in an answer. It leaves room for an import during a rollover.
const maxKeySets = 3

// findZone parses the name of a zone, which defaults to the service's zone.
func (k *Keys) findZone(zone string) (*snapshot.Live, dnswire.Name, error) {
	l, err := k.opts.Publisher.Serving()
	if err != nil {
		return nil, "", err
	}
	if zone == "" {
		return l, l.Service.Zones[0].Origin, nil
	}
	origin, err := dnswire.ParseHostName(zone)
	if err != nil {
		return nil, "", api.Errorf(api.Invalid, "zone: %v", err)
	}
	return l, origin, nil
}

func (k *Keys) newChange(origin dnswire.Name, property, value string, t api.ChangeOptions) api.Change {
	out := t.NewChange("dnssec", subject(origin), k.opts.Node)
	out.Property, out.Value = property, value
	if !t.DryRun {
		out.ID = "dnssec-" + rand.Text()[:12]
	}
	return out
}

// await waits for the result of update or updateDS.
func await(ctx context.Context, c *replica.Change, out api.Change, t api.ChangeOptions, err error) (api.Change, error) {
	if c == nil {
		out.ID, out.Noop = "", err == nil
		return out, err
	}
	return c.Await(ctx, t.Wait, t.Timeout), nil
}

// StartRollover adds a new key to a zone, which defaults to the service's zone.
func (k *Keys) StartRollover(ctx context.Context, zone string, t api.ChangeOptions) (api.Change, error) {
	l, origin, err := k.findZone(zone)
	if err != nil {
		return api.Change{}, err
	}
	if !slices.Contains(signedZones(l.Service), origin) {
		return api.Change{}, api.Errorf(api.Conflict, "%s is not a signed zone of this service; list the zones with meridian dnssec status", origin)
	}
	key, err := dnssec.Generate(l.Service.DNSSEC.Algorithm)
	if err != nil {
		return api.Change{}, err
	}
	if why := checkAlgorithm(l.Service, origin, key.Algorithm); why != "" {
		return api.Change{}, api.Errorf(api.Conflict, "no key was created: %s", why)
	}
	if err := k.refresh(ctx); err != nil {
		return api.Change{}, err
	}
	hasKey := len(k.record(origin).Sets) > 0
	if hasKey && l.Service.DNSSECOf(origin).DeleteDS { // a lost key must still be replaceable
		return api.Change{}, api.Errorf(api.Conflict, "a rollover cannot start while dnssec.deleteDS is set")
	}
	if !hasKey && !slices.Contains(t.Bypass, catalogue.CheckDNSSECKeys) {
		if reasons := k.checkSigning(ctx, l.Service, []dnswire.Name{origin}, l.Provisional()); len(reasons) > 0 {
			return api.Change{}, api.Errorf(api.Conflict, "no key was created: %s (%s)", strings.Join(reasons, "; "), catalogue.CheckDNSSECKeys)
		}
	}
	return k.add(ctx, origin, []dnssec.Key{key}, 2, t)
}

// CancelRollover makes the previous keys of a zone current again.
func (k *Keys) CancelRollover(ctx context.Context, zone string, t api.ChangeOptions) (api.Change, error) {
	_, origin, err := k.findZone(zone)
	if err == nil {
		err = k.refresh(ctx)
	}
	if err != nil {
		return api.Change{}, err
	}
	out, p := k.newChange(origin, "rollover", "cancelled", t), k.lookUpParent(ctx, origin)
	out.Notes = append(out.Notes, "to see the next step, run: meridian dnssec status")
	edit := func(r *record) error {
		switch {
		case r.locked != nil:
			return api.Errorf(api.Conflict, "%s", lockedText(*r))
		case len(r.Sets) < 2:
			return api.Errorf(api.Conflict, "no rollover of %s is in progress", origin)
		}
		r.Zone = r.Cancel(time.Now(), p.Parent)
		return nil
	}
	if t.DryRun {
		return out, edit(new(k.record(origin)))
	}
	c, err := k.update([]dnswire.Name{origin}, &out, edit)
	return await(ctx, c, out, t, err)
}

// ImportKeys adds existing keys to the zone that they name, which need not be in the plan yet.
func (k *Keys) ImportKeys(ctx context.Context, files []api.DNSSECKeyFiles, t api.ChangeOptions) (api.Change, error) {
	var origin dnswire.Name
	var keys []dnssec.Key
	for i, f := range files {
		zone, key, err := dnssec.ParseBIND(f.Public, string(f.Private))
		if err != nil {
			return api.Change{}, api.Errorf(api.Invalid, "reading key %d of %d: %v", i+1, len(files), err)
		}
		if i > 0 && zone != origin {
			return api.Change{}, api.Errorf(api.Invalid, "the keys belong to %s and %s; import one zone at a time", origin, zone)
		}
		origin, keys = zone, append(keys, key)
	}
	keys, err := dnssec.Arrange(keys)
	if err != nil {
		return api.Change{}, api.Errorf(api.Invalid, "%v", err)
	}
	if err := k.refresh(ctx); err != nil {
		return api.Change{}, err
	}
	if why := k.checkImport(ctx, origin, keys, t.Bypass); why != "" {
		return api.Change{}, api.Errorf(api.Conflict, "no key was imported: %s (%s)", why, catalogue.CheckDNSSECKeys)
	}
	out, err := k.add(ctx, origin, keys, maxKeySets, t)
	if err == nil && !t.DryRun && !out.Noop {
		k.poll(ctx, k.messages([]dnswire.Name{origin})) // first, or the name servers would refuse queries
		_, err = k.updateDS([]dnswire.Name{origin}, nil, func(_ dnswire.Name, s dnssec.DSState) dnssec.DSState { return s.Raise() })
	}
	return out, err
}

// checkImport explains why the first keys of a zone must not be imported, or returns "".
func (k *Keys) checkImport(ctx context.Context, origin dnswire.Name, keys []dnssec.Key, bypass []string) string {
	if k.hasRecord(origin) || slices.Contains(bypass, catalogue.CheckDNSSECKeys) {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	if !k.dsState(origin).MayExist { // the import would make a name server without the keys refuse queries
		nodes := slices.DeleteFunc(k.poll(ctx, nil), func(n polledNode) bool { return n.failure != "" })
		if reasons := k.checkNodes(nodes, []dnswire.Name{origin}); len(reasons) > 0 {
			return strings.Join(firstFew(reasons), "; ")
		}
	}
	s := &configs.Service{}
	if l := k.opts.Publisher.Load(); l != nil {
		s = l.Service
	}
	if why := checkAlgorithm(s, origin, keys[0].Algorithm); why != "" {
		return why
	}
	return k.checkMigration(ctx, dnssec.Zone{Origin: origin}.Add(time.Now(), keys...), k.lookUpParent(ctx, origin), foreignKeys(s, origin)...)
}

// refresh fetches the newest records before a command changes them.
func (k *Keys) refresh(ctx context.Context) error {
	if k.opts.Ring() == nil {
		return api.Errorf(api.Conflict, "node %s cannot store DNSSEC keys because %v", k.opts.Node, errNoSecretsKey)
	}
	k.table.Any.Refresh(ctx)
	return nil
}

// add makes keys the current keys of a zone, unless it would then have more than limit sets.
func (k *Keys) add(ctx context.Context, origin dnswire.Name, keys []dnssec.Key, limit int, t api.ChangeOptions) (api.Change, error) {
	out := k.newChange(origin, "key", fmt.Sprint(keys[0].Tag()), t)
	lost := slices.Contains(t.Bypass, catalogue.CheckDNSSECKeys) && k.secretsKeyLost(ctx, origin)
	edit := func(r *record) error {
		if r.locked != nil && !lost {
			return api.Errorf(api.Conflict, "%s. If all name servers respond and none has that key, --bypass %s discards the old DNSSEC keys", lockedText(*r), catalogue.CheckDNSSECKeys)
		}
		if len(r.Sets) >= limit {
			return api.Errorf(api.Conflict, "a rollover of %s is already in progress; see meridian dnssec status, or end it with meridian dnssec cancel", origin)
		}
		k.abandonLocked(r)
		r.Zone = r.Add(out.At, keys...)
		return nil
	}
	r := k.record(origin)
	if out.Noop = r.locked == nil && slices.Equal(r.Current().Keys, keys); out.Noop {
		out.ID = ""
		return out, nil
	}
	if t.DryRun {
		return out, edit(&r)
	}
	out.Notes = append(out.Notes, "to see the next step, run: meridian dnssec status")
	c, err := k.update([]dnswire.Name{origin}, &out, edit)
	if c == nil {
		return out, err
	}
	k.opts.Event(catalogue.DNSSECKeyAdded, out.Object, "%s was added to %s by %s", keys[0], origin, api.DescribeCaller(t.By))
	return c.Await(ctx, t.Wait, t.Timeout), nil
}

// secretsKeyLost reports whether all name servers confirm that they cannot decrypt the
// versions of a record that this node cannot decrypt.
func (k *Keys) secretsKeyLost(ctx context.Context, origin dnswire.Name) bool {
	for _, e := range k.table.Of(string(origin)) {
		id := e.Value.Sealed.Box.Key()
		mayHaveKey := func(n polledNode) bool { return n.failure != "" || slices.Contains(n.SecretsKeys, id) }
		if k.opts.Ring().Key(id) == nil && slices.ContainsFunc(k.poll(ctx, nil), mayHaveKey) {
			return false
		}
	}
	return true
}

// abandonLocked makes the next version of a record replace those that cannot be decrypted.
// It is for operators who have lost the secrets key.
func (k *Keys) abandonLocked(r *record) {
	if r.locked == nil {
		return
	}
	for _, e := range k.table.Of(string(r.Origin)) {
		r.History = dnssec.Union(r.History, e.Value.History)
	}
}
