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

	"meridian/admin/api"
	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/internal/dnssec"
	"meridian/internal/network/dnswire"
	"meridian/node/base/problems"
	"meridian/node/state/snapshot"
)

// DNSSEC describes the zones of the plan, followed by any other zones that have keys.
func (k *Keys) DNSSEC(context.Context) (out api.DNSSEC, err error) {
	l, err := k.opts.Publisher.Serving()
	if err != nil {
		return out, err
	}
	origins := allZones(l.Service)
	for _, origin := range slices.Concat(origins, without(slices.Sorted(maps.Keys(k.load())), origins)) {
		out.Zones = append(out.Zones, k.describe(l, k.record(origin), k.dsState(origin), slices.Contains(origins, origin)))
	}
	return out, nil
}

func (k *Keys) describe(l *snapshot.Live, r record, state dnssec.DSState, served bool) api.DNSSECZone {
	c := l.Service.DNSSECOf(r.Origin)
	out := api.DNSSECZone{Zone: string(r.Origin), Rollover: len(r.Sets) > 1, ParentDS: r.Parent.DS, Keys: describeKeys(r.Zone)}
	out.DSMayExist = state.Requires(l.Service.Hash)
	for _, s := range r.Deleted {
		out.DeletedKeys = append(out.DeletedKeys, api.DNSSECDeletedKey{Tag: int(s.Keys[0].Tag()), KeptUntil: s.At.Add(dnssec.GracePeriod).UTC()})
	}
	var until time.Time
	_, signed := l.ZoneKeys[r.Origin]
	stillRequired := signed && !c.Enabled && out.DSMayExist
	switch {
	case served && k.hasStaleDS(l, r.Origin):
		out.State, out.ParentDS, out.Waiting = "unsigned", state.Seen, staleText(r.Origin, state.Seen)
	case stillRequired && len(r.Sets) == 0:
		out.State, out.ParentDS, out.Waiting = "no-key", state.Seen, missingText(l, r)
	case stillRequired:
		out.State, out.ParentDS, out.Waiting = "unsigned", state.Seen, requiredText(state, c)
	case !served || !c.Enabled:
		out.State, out.ParentDS = "unsigned", nil
	case len(r.Sets) == 0:
		out.State, out.Waiting = "no-key", missingText(l, r)
	case c.DeleteDS:
		out.State = "removing-ds"
		out.Waiting, until = needsSignatures(time.Now(), state, r.Parent.Error, c)
		out.Waiting = cmp.Or(out.Waiting, dsRemovedText(l.Service, r.Origin))
	default:
		out.State, out.Waiting, until = k.describePhase(l, r.Zone)
		for _, ds := range wantedDS(l.Service, r.Zone) {
			out.DS = append(out.DS, fmt.Sprintf("%s %d IN DS %s", r.Origin, int(c.KeyTTL.Seconds()), ds))
		}
	}
	out.Until = api.Instant(until)
	return out
}

// describePhase returns the state of a signed zone, what it waits for, and until when.
func (k *Keys) describePhase(l *snapshot.Live, z dnssec.Zone) (state, waiting string, until time.Time) {
	t := timing(l)
	phase, until := z.Phase(t)
	if outer := z.Parent.Unanchored; phase == dnssec.Secure && outer != "" {
		waiting = fmt.Sprintf("resolvers do not validate this zone because the outer zone %s has no DS record", outer)
		return string(dnssec.AwaitingDS), waiting, until
	}
	if servedElsewhere(l.Service, z.Origin, z.Parent.DS, k.observation(z.Origin).delegated) {
		z.Parent.DS = nil
	}
	return string(phase), waitingText(z, t), until
}

func dsRemovedText(s *configs.Service, origin dnswire.Name) string {
	if inside(signedZones(s), origin) {
		return "the DS record is gone, so resolvers do not validate this zone; keep it signed as long as the outer zone is signed"
	}
	return "the DS record is gone, so you can set dnssec.enabled: false, or the same under dnssec.zones for this zone alone"
}

func describeKeys(z dnssec.Zone) (out []api.DNSSECKey) {
	for _, s := range z.Sets {
		state, roles := "old", []string{"KSK", "ZSK"}
		if s.ID == z.Current().ID {
			state = "current"
		}
		if len(s.Keys) == 1 {
			roles = []string{"CSK"}
		}
		for i, key := range s.Keys {
			out = append(out, api.DNSSECKey{
				Tag: int(key.Tag()), Algorithm: key.AlgorithmName(), Role: roles[i], State: state, Created: s.Created.UTC(),
				DNSKEY: fmt.Sprintf("%d 3 %d %s", key.Flags, key.Algorithm, key.Public),
			})
		}
	}
	return out
}

// waitingText explains what has to happen before the next step.
func waitingText(z dnssec.Zone, t dnssec.Timing) string {
	phase, until := z.Phase(t)
	servers, tag, at := z.Progress.Servers, z.Current().Keys[0].Tag(), until.UTC().Format(time.RFC3339)
	switch {
	case phase == dnssec.Secure:
		return ""
	case z.Mismatch(z.Parent.DS):
		return "validating resolvers reject all answers because " + mismatchText(z.Origin, z.Parent.DS)
	case len(servers.Pending()) > 0:
		return "waiting for all name servers to use the keys: " + strings.Join(servers.Pending(), "; ")
	case len(servers.Skewed) > 0:
		return skewText(servers.Skewed)
	case phase == dnssec.Publishing && until.IsZero():
		return fmt.Sprintf("waiting for the primary to confirm that all name servers sign with key %d", tag)
	case phase == dnssec.Publishing:
		return fmt.Sprintf("waiting until %s for answers without a signature by key %d to expire from caches", at, tag)
	case z.Parent.Error != "":
		return "waiting for all servers of the parent zone to answer, or for meridian dnssec confirm-ds: " + z.Parent.Error
	case phase == dnssec.Retiring:
		return fmt.Sprintf("waiting until %s for the old DS record to expire from caches", at)
	case z.Matches(z.Parent.DS, z.Old()...):
		return fmt.Sprintf("waiting for all servers of the parent zone to replace the old DS record with that of key %d, which meridian dnssec ds prints", tag)
	}
	return fmt.Sprintf("waiting for all servers of the parent zone to publish the DS record of key %d, which meridian dnssec ds prints", tag)
}

func skewText(nodes []string) string {
	return fmt.Sprintf("the clock of %s differs from the primary's by more than %.0f minutes, so key changes are paused", strings.Join(nodes, ", "), dnssec.MaxClockSkew.Minutes())
}

func lockedText(r record) string {
	if errors.Is(r.locked, errNoSecretsKey) {
		return fmt.Sprintf("this node cannot sign %s because %v", r.Origin, r.locked)
	}
	return fmt.Sprintf("the keys of %s cannot be decrypted (%v); add the secrets key that encrypted them to node.secretsKeyFile and restart the node", r.Origin, r.locked)
}

func missingText(l *snapshot.Live, r record) string {
	effect := "This node answers without signatures, because the zone has no DS record"
	if keys, signed := l.ZoneKeys[r.Origin]; keys != nil {
		effect = "This node signs with the keys that it had before"
	} else if signed {
		effect = "This node refuses DNSSEC queries, because the zone may have a DS record"
	}
	if r.locked != nil {
		return lockedText(r) + ". " + effect
	}
	lastResort := "create one with meridian dnssec rollover"
	if !l.Service.DNSSECOf(r.Origin).Enabled {
		lastResort = "remove the DS record from the parent zone"
	}
	return fmt.Sprintf("this node has no key for %s; reconnect it to the cluster, "+
		"restore the key with meridian restore or meridian dnssec import, or %s. %s", r.Origin, lastResort, effect)
}

// requiredText explains why the plan's setting is not in effect.
func requiredText(s dnssec.DSState, c configs.DNSSEC) string {
	why, _ := needsSignatures(time.Now(), s, "", c)
	return "the plan does not enable DNSSEC, but the zone needs signatures because " + cmp.Or(why, "the primary has not checked the parent zone again") +
		". Set dnssec.enabled: true or, if there is no DS record, run meridian dnssec confirm-ds --absent"
}

func mismatchText(origin dnswire.Name, ds []string) string {
	return fmt.Sprintf("the parent of %s has a DS record for an unknown key (%s); add that key with meridian dnssec import, or remove the record. "+
		"If another provider still serves the zone, you can instead add its DNSKEY records to records", origin, ds[0])
}

// Problems returns the DNSSEC problems for the node's status.
func (k *Keys) Problems(l *snapshot.Live) (out []api.Problem) {
	add := problems.Collect(&out)
	if len(k.sealedWithOldKey()) > 0 {
		add(catalogue.DNSSECOldSecretsKey, "node/"+k.opts.Node, "the DNSSEC keys are not encrypted with the first key in node.secretsKeyFile. "+
			"Keep the other keys in that file until the primary has re-encrypted them, which it does once all name servers have the new key")
	}
	if l == nil {
		return out
	}
	for _, origin := range allZones(l.Service) {
		if _, signed := l.ZoneKeys[origin]; signed || l.Service.DNSSECOf(origin).Enabled {
			k.reportSigning(add, l, k.record(origin))
		} else if k.hasStaleDS(l, origin) {
			add(catalogue.DNSSECDSMismatch, subject(origin), "%s", staleText(origin, k.dsState(origin).Seen))
		}
	}
	return out
}

// hasStaleDS reports whether this node serves a zone unsigned although its parent has a DS record.
func (k *Keys) hasStaleDS(l *snapshot.Live, origin dnswire.Name) bool {
	_, signed := l.ZoneKeys[origin]
	return !signed && k.onlyHasDS(l.Service, origin) && len(k.dsState(origin).Seen) > 0
}

func staleText(origin dnswire.Name, ds []string) string {
	return "validating resolvers reject all answers because the zone is not signed, and " + mismatchText(origin, ds)
}

// reportSigning reports the problems of a zone that should be signed.
func (k *Keys) reportSigning(add problems.Add, l *snapshot.Live, r record) {
	name, c, state, o := subject(r.Origin), l.Service.DNSSECOf(r.Origin), k.dsState(r.Origin), k.observation(r.Origin)
	if (k.usableKeys(l.Service)[r.Origin] == nil || r.locked != nil) && (k.opts.NameServer || k.role.IsPrimary()) {
		add(catalogue.DNSSECKeyMissing, name, "%s", missingText(l, r))
	}
	if !c.Enabled {
		add(catalogue.DNSSECStillRequired, name, "%s", requiredText(state, c))
	}
	if len(r.Sets) == 0 {
		return
	}
	if o.wrongClock {
		add(catalogue.DNSSECClockSkew, "node/"+k.opts.Node, "this node's clock is wrong by more than %.0f hours, so it cannot sign %s reliably", maxClockError.Hours(), r.Origin).Severity = catalogue.Critical
	}
	ds := r.Parent.DS
	if !c.Enabled { // the primary does not update the record of the keys
		ds = state.Seen
	}
	if r.Mismatch(o.othersMatch) {
		add(catalogue.DNSSECDSMismatch, name, "this node leaves DNSSEC queries to the other name servers because %s", mismatchText(r.Origin, o.othersMatch))
	} else if r.Mismatch(ds) && !servedElsewhere(l.Service, r.Origin, ds, o.delegated) {
		add(catalogue.DNSSECDSMismatch, name, "validating resolvers reject all answers because %s", mismatchText(r.Origin, ds))
	}
	if c.Enabled {
		reportZone(add, r.Zone, c, timing(l))
	}
}

func reportZone(add problems.Add, z dnssec.Zone, c configs.DNSSEC, t dnssec.Timing) {
	name, servers := subject(z.Origin), z.Progress.Servers
	if pending := servers.Pending(); len(pending) > 0 {
		severity := catalogue.Warning
		if len(servers.Behind) == 0 && len(z.Sets) == 1 { // no rollover waits for them
			severity = catalogue.Info
		}
		add(catalogue.DNSSECNodeBehind, name,
			"at the primary's last check, not all name servers confirmed the keys: %s", strings.Join(pending, "; ")).Severity = severity
	}
	if len(servers.Skewed) > 0 {
		add(catalogue.DNSSECClockSkew, name, "%s. Resolvers reject the signatures of a node whose clock is a day ahead", skewText(servers.Skewed))
	} else if created := z.Current().Created; time.Until(created) > dnssec.MaxClockSkew {
		add(catalogue.DNSSECClockSkew, name, "this node's clock may be wrong, because the current key was created in the future, at %s", created.UTC().Format(time.RFC3339))
	}
	if !c.DeleteDS && z.Stalled(time.Now(), t) {
		add(catalogue.DNSSECRolloverStalled, name, "the key rollover is overdue: %s", waitingText(z, t))
	}
	switch {
	case z.Parent.Error != "":
		add(catalogue.DNSSECParentUnknown, name, "the DS records in the parent zone could not be checked: %s", z.Parent.Error)
	case len(z.Parent.DS) > 0 || c.DeleteDS:
	case z.Progress.Offered == "":
		add(catalogue.DNSSECNoDS, name, "the zone is signed, but it is too early to add a DS record: %s", waitingText(z, t)).Severity = catalogue.Info
	default:
		add(catalogue.DNSSECNoDS, name, "resolvers do not validate the zone because its parent has no DS record; add the one that meridian dnssec ds prints")
	}
}
