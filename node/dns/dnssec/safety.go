package dnssec

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"meridian/configs"
	"meridian/internal/dnssec"
	"meridian/internal/network/dnswire"
	"meridian/node/current"
	"meridian/node/current/safety"
)

// PrepareSigning is the dnssecKeys safety check. For the zones that next starts to sign, it
// creates the missing keys and stores them on all name servers. before may be nil.
func (k *Keys) PrepareSigning(ctx context.Context, before, next *current.Generation, bypass []string, dryRun bool) []safety.Violation {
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
	forced := slices.Contains(bypass, safety.RuleDNSSECKeys)
	k.table.Refresh(ctx)
	if !forced {
		if reasons := k.checkSigning(ctx, origins, first); len(reasons) > 0 {
			return cannotSign(reasons...)
		}
	}
	if dryRun {
		return nil
	}
	if err := k.createMissing(origins, next.Service.DNSSEC.Algorithm); err != nil {
		return cannotSign(err.Error())
	}
	if reasons := k.checkNodes(k.poll(ctx, k.messages(origins)), origins); len(reasons) > 0 && !forced {
		return cannotSign(reasons...)
	}
	return nil
}

func cannotSign(reasons ...string) []safety.Violation {
	return []safety.Violation{{Rule: safety.RuleDNSSECKeys, Text: "DNSSEC signing cannot start: " + strings.Join(firstFew(reasons), "; ")}}
}

// checkSigning returns the reasons why a name server could not sign the zones, or why a
// zone may have a key that this node lacks. first is true if no plan was committed yet.
func (k *Keys) checkSigning(ctx context.Context, origins []dnswire.Name, first bool) []string {
	if first && k.opts.Joins && len(k.opts.Members.Others()) == 0 && len(k.load()) == 0 {
		return []string{"node " + k.opts.Node + " has not reached any node in cluster.join, and those nodes may already have keys. " +
			"Start another node or, if this is the only one, run: meridian dnssec rollover --bypass dnssecKeys --reason WHY"}
	}
	if reasons := k.checkNodes(k.poll(ctx, nil), origins); len(reasons) > 0 {
		return reasons
	}
	var reasons []string
	parents := k.lookUpParents(ctx, origins)
	for _, origin := range origins {
		r := k.record(origin)
		switch r.Parent = parents[origin]; {
		case r.locked != nil:
			reasons = append(reasons, lockedText(r))
		case r.Mismatch():
			reasons = append(reasons, mismatchText(r.Zone))
		}
	}
	return reasons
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
		k.opts.Event("dnssec_key_added", subject(z.Origin), "%s was created for %s", z.Current().Keys[0], z.Origin)
	}
	return nil
}

// CheckUnsigning is the dnssecParentDS safety check. It fails if next stops signing a zone
// for which a resolver may have a DS record. before may be nil.
func (k *Keys) CheckUnsigning(ctx context.Context, before, next *current.Generation, bypass []string) []safety.Violation {
	if before == nil || slices.Contains(bypass, safety.RuleParentDS) {
		return nil
	}
	origins := slices.DeleteFunc(without(signedZones(before.Service), signedZones(next.Service)), func(origin dnswire.Name) bool {
		// A nested zone's DS record comes from the plan, and disappears with the zone. If DNSSEC
		// is turned off, the outer zone's check covers it.
		return nested(before.Service, origin)
	})
	parents := k.lookUpParents(ctx, origins)
	var reasons []string
	_, err := k.update(origins, nil, func(r *record) error {
		now := time.Now()
		r.Parent = r.Parent.Observe(now, parents[r.Origin])
		// Holding the plan of a single node that has no key would only keep it refusing queries.
		aloneWithoutKey := len(k.opts.Members.Others()) == 0 && len(k.table.Of(string(r.Origin))) == 0
		neverSigned := (before.Provisional() || aloneWithoutKey) && len(r.Sets) == 0 && len(r.Parent.DS) == 0
		if why, _ := needsSignatures(now, r.Parent, before.Service.DNSSEC); why != "" && !neverSigned {
			reasons = append(reasons, fmt.Sprintf("%s must stay signed because %s", r.Origin, why))
		}
		return nil
	})
	if err != nil {
		reasons = append(reasons, err.Error())
	}
	if len(reasons) == 0 {
		return nil
	}
	return []safety.Violation{{Rule: safety.RuleParentDS, Text: strings.Join(firstFew(reasons), "; ")}}
}

// needsSignatures explains why resolvers may expect a zone to be signed, and until when if
// that is known. why is empty if they do not.
func needsSignatures(now time.Time, p dnssec.Parent, c configs.DNSSEC) (why string, until time.Time) {
	switch until = p.Settled.Add(c.PropagationDelay); {
	case p.Error != "":
		return "the DS records in the parent zone could not be checked: " + p.Error, time.Time{}
	case len(p.DS) > 0 && c.DeleteDS:
		return "the parent zone still has a DS record", time.Time{}
	case len(p.DS) > 0:
		return "the parent zone still has a DS record; keep DNSSEC enabled, set dnssec.deleteDS: true, and remove the record first", time.Time{}
	case now.Before(until):
		return "resolvers may have cached the removed DS record until " + until.UTC().Format(time.RFC3339), until
	}
	return "", time.Time{}
}

// nested reports whether a zone is inside another zone of the plan.
func nested(s *configs.Service, origin dnswire.Name) bool {
	return slices.ContainsFunc(signedZones(s), func(outer dnswire.Name) bool { return outer != origin && origin.IsSubdomainOf(outer) })
}

// without filters origins in place.
func without(origins, remove []dnswire.Name) []dnswire.Name {
	return slices.DeleteFunc(origins, func(origin dnswire.Name) bool { return slices.Contains(remove, origin) })
}
