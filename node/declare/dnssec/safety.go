package dnssec

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/internal/dnssec"
	"meridian/internal/network/dnswire"
	"meridian/node/declare/delegation"
	"meridian/node/state/safety"
	"meridian/node/state/snapshot"
)

// PrepareSigning is the dnssecKeys safety check. For the zones that next starts to sign, it
// creates the missing keys and stores them on all name servers. before may be nil.
func (k *Keys) PrepareSigning(ctx context.Context, before, next *snapshot.Generation, bypass []string, dryRun bool) []safety.Violation {
	forced := slices.Contains(bypass, catalogue.CheckDNSSECKeys)
	if held := k.checkForeignKeys(ctx, before, next.Service); held != nil && !forced {
		return held
	}
	origins := signedZones(next.Service)
	first := before == nil || before.Provisional()
	if !first {
		origins = without(origins, signedZones(before.Service))
	}
	if len(origins) == 0 {
		return nil
	}
	if k.opts.Ring() == nil {
		return cannotSign("node " + k.opts.Node + " has no node.secretsKeyFile")
	}
	k.table.Any.Refresh(ctx)
	if !forced {
		if reasons := k.checkSigning(ctx, next.Service, origins, first); len(reasons) > 0 {
			return cannotSign(reasons...)
		}
	}
	if dryRun {
		return nil
	}
	return k.distributeKeys(ctx, origins, next.Service.DNSSEC.Algorithm, forced)
}

// distributeKeys creates the missing keys of zones, and stores all their keys on the name servers.
func (k *Keys) distributeKeys(ctx context.Context, origins []dnswire.Name, algorithm string, forced bool) []safety.Violation {
	if err := k.createMissing(origins, algorithm); err != nil {
		return cannotSign(err.Error())
	}
	if reasons := k.checkNodes(k.poll(ctx, k.messages(origins)), origins); len(reasons) > 0 && !forced {
		return cannotSign(reasons...)
	}
	return nil
}

func cannotSign(reasons ...string) []safety.Violation {
	return []safety.Violation{{Rule: catalogue.CheckDNSSECKeys, Text: "DNSSEC signing cannot start: " + strings.Join(firstFew(reasons), "; ")}}
}

// checkSigning returns the reasons why a name server could not sign the zones, or why a
// zone may have a key that this node lacks. first is true if no plan was committed yet.
func (k *Keys) checkSigning(ctx context.Context, s *configs.Service, origins []dnswire.Name, first bool) []string {
	if first && k.opts.Joins && len(k.opts.Members.Others()) == 0 && len(k.load()) == 0 {
		return []string{"node " + k.opts.Node + " has not reached any node in cluster.join, and those nodes may already have keys. " +
			"Start another node or, if this is the only one, run: meridian dnssec rollover --bypass dnssecKeys --reason WHY"}
	}
	if reasons := k.checkNodes(k.poll(ctx, nil), origins); len(reasons) > 0 {
		return reasons
	}
	l := k.opts.Publisher.Load()
	parents := k.lookUpParents(ctx, origins)
	reasons := forEach(ctx, origins, func(ctx context.Context, origin dnswire.Name) string {
		// A new key does no harm to a zone that was unsigned, or whose DS record comes from the plan.
		// Before the first plan, an inner zone is held by the check of its outer zone.
		wasSigned := first || l != nil && slices.Contains(signedZones(l.Service), origin)
		mayHaveLostKey := wasSigned && !parents[origin].found.Own && (!first || !inside(allZones(s), origin))
		return k.checkKeys(ctx, s, k.record(origin), parents[origin], mayHaveLostKey)
	})
	return slices.DeleteFunc(slices.Sorted(maps.Values(reasons)), func(why string) bool { return why == "" })
}

// checkKeys explains why a zone cannot be signed with its keys or, if it has none, with a new
// one. It returns "" if it can.
func (k *Keys) checkKeys(ctx context.Context, s *configs.Service, r record, p lookup, mayHaveLostKey bool) string {
	state, ds := k.dsState(r.Origin), p.DS
	if p.Error != "" {
		ds = dnssec.Union(ds, state.Seen)
	}
	switch {
	case r.locked != nil:
		return lockedText(r)
	case r.Mismatch(ds) && !servedElsewhere(s, r.Origin, ds, p.found.NameServers):
		return mismatchText(r.Origin, ds)
	case len(r.Sets) == 0 && mayHaveLostKey && len(p.found.Servers) == 0 && !state.Confirmed && !delegation.NeverPublic(r.Origin):
		return fmt.Sprintf("%s may have a DS record for an earlier key, because its parent could not be checked (%s). "+
			"If it has none, run: meridian dnssec confirm-ds %[1]s --absent --reason WHY", r.Origin, p.Error)
	}
	return k.checkMigration(ctx, r.Zone, p, foreignKeys(s, r.Origin)...)
}

// createPostponed creates the keys that a standalone node could not create at its first start.
// A cluster retries its first plan instead.
func (k *Keys) createPostponed(l *snapshot.Live, parents map[dnswire.Name]lookup) error {
	if k.opts.Joins || len(k.opts.Members.Others()) > 0 {
		return nil
	}
	return k.createMissing(slices.DeleteFunc(signedZones(l.Service), func(origin dnswire.Name) bool {
		state := k.dsState(origin)
		if k.hasRecord(origin) || state.MayExist {
			return true
		}
		p := parents[origin].found
		return !state.Confirmed && !p.Absent() && (!p.Own || !k.hasRecord(p.Parent))
	}), l.Service.DNSSEC.Algorithm)
}

// checkNodes returns the reasons why nodes cannot keep the records of zones.
func (k *Keys) checkNodes(nodes []polledNode, origins []dnswire.Name) (reasons []string) {
	for _, origin := range origins {
		reasons = dnssec.Union(reasons, obstacles(nodes, cmp.Or(k.record(origin).sealedWith, k.opts.Ring().Current().ID())))
	}
	return reasons
}

// createMissing gives a key to each zone that has none. It also restarts the wait before a
// DS record is offered, because resolvers may have cached unsigned answers.
func (k *Keys) createMissing(origins []dnswire.Name, algorithm string) error {
	var progress dnssec.Progress
	if l := k.opts.Publisher.Load(); l != nil {
		progress.TTL = timing(l).TTL
	}
	var created []dnssec.Zone
	_, err := k.update(origins, nil, func(r *record) error {
		r.Progress = progress
		if len(r.Sets) > 0 {
			return nil
		}
		key, err := dnssec.Generate(algorithm)
		if err == nil {
			r.Zone = r.Add(time.Now(), key)
			created = append(created, r.Zone)
		}
		return err
	})
	if err != nil {
		return err
	}
	for _, z := range created {
		k.opts.Event(catalogue.DNSSECKeyAdded, subject(z.Origin), "%s was created for %s", z.Current().Keys[0], z.Origin)
	}
	return nil
}

// inside reports whether origin is below one of the zones.
func inside(zones []dnswire.Name, origin dnswire.Name) bool {
	return slices.ContainsFunc(zones, func(outer dnswire.Name) bool { return outer != origin && origin.IsSubdomainOf(outer) })
}

// without filters origins in place.
func without(origins, remove []dnswire.Name) []dnswire.Name {
	return slices.DeleteFunc(origins, func(origin dnswire.Name) bool { return slices.Contains(remove, origin) })
}
