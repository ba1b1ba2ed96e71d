package dnssec

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/internal/dnssec"
	"meridian/internal/network/dnswire"
	"meridian/node/state/safety"
	"meridian/node/state/snapshot"
)

// CheckUnsigning is the dnssecParentDS safety check. It fails if next stops signing a zone
// for which a resolver may have a DS record. before may be nil.
func (k *Keys) CheckUnsigning(ctx context.Context, before, next *snapshot.Generation, bypass []string) []safety.Violation {
	if before == nil || slices.Contains(bypass, catalogue.CheckParentDS) {
		return nil
	}
	origins, parents := k.zonesToCheck(ctx, before.Service, next.Service)
	var reasons []string
	_, err := k.updateDS(origins, nil, func(origin dnswire.Name, s dnssec.DSState) dnssec.DSState {
		now, p, c := time.Now(), parents[origin], before.Service.DNSSECOf(origin)
		if ds := k.offer(before.Service, origin); ds != "" {
			s = s.Offer(ds)
		}
		s = s.See(p.Parent)
		if skewed := k.record(origin).Progress.Servers.Skewed; len(skewed) > 0 && s.MayExist {
			reasons = append(reasons, skewText(skewed))
			return s
		}
		s = s.Observe(now, dsTiming(c), p.Parent, offers(c))
		if why, _ := needsSignatures(now, s, p.Error, c); why != "" && (s.MayExist || k.needsLookup(before, origin, p)) {
			reasons = append(reasons, fmt.Sprintf("%s must stay signed because %s", origin, why))
		}
		return s
	})
	if err != nil {
		reasons = append(reasons, err.Error())
	}
	if len(reasons) == 0 {
		return nil
	}
	return []safety.Violation{{Rule: catalogue.CheckParentDS, Text: strings.Join(firstFew(reasons), "; ")}}
}

// zonesToCheck lists the zones that next stops signing, and whose DS records could outlive that,
// with the answers of their parents.
//
// A zone needs no check if its parent is a signed zone of the plan. Either it is removed along with
// its DS record, or the parent stops signing too, and no chain of trust is left once that passes the check.
func (k *Keys) zonesToCheck(
	ctx context.Context, before, next *configs.Service,
) ([]dnswire.Name, map[dnswire.Name]lookup) {
	stopped := without(signedZones(before), signedZones(next))
	parents := k.lookUpParents(ctx, stopped)
	return slices.DeleteFunc(stopped, func(origin dnswire.Name) bool {
		p := parents[origin].found
		return p.Own && before.DNSSECOf(p.Parent).Enabled
	}), parents
}

// needsLookup reports whether a zone has to stay signed until its parent answers, although no
// DS record is known. An operator may have computed one from the published key.
func (k *Keys) needsLookup(before *snapshot.Generation, origin dnswire.Name, p lookup) bool {
	// Holding the plan of a single node that has no key would only keep it refusing queries.
	neverSigned := !k.hasRecord(origin) && (before.Provisional() || len(k.opts.Members.Others()) == 0)
	return !neverSigned && !p.complete()
}

// needsSignatures explains why resolvers may expect a zone to be signed, and until when if
// that is known. why is empty if they do not. failure is the error of the last lookup.
func needsSignatures(now time.Time, s dnssec.DSState, failure string, c configs.DNSSEC) (why string, until time.Time) {
	switch until = s.Expiry(dsTiming(c)); {
	case s.Confirmed:
	case failure != "":
		return "the DS records in the parent zone could not be checked: " + failure, time.Time{}
	case !s.MayExist:
	case len(s.Seen) > 0 && offers(c):
		return "the parent zone still has a DS record; keep DNSSEC enabled, set deleteDS: true for this zone in dnssec.zones, and remove the record first", time.Time{}
	case len(s.Seen) > 0:
		return "the parent zone still has a DS record", time.Time{}
	case s.Pending && offers(c):
		return "its DS record is on offer, and a registrar may still publish it; keep DNSSEC enabled, and set deleteDS: true for this zone in dnssec.zones first", time.Time{}
	case until.IsZero():
		return "the parent zone has not proved yet that it has no DS record", until
	case !now.Before(until):
	case s.Pending:
		return "a registrar may still publish the offered DS record until " + until.UTC().Format(time.RFC3339), until
	default:
		return "resolvers may have cached the removed DS record until " + until.UTC().Format(time.RFC3339), until
	}
	return "", time.Time{}
}

// Accept updates the DS states for a plan that has passed or bypassed the safety checks. It
// releases the zones that next stops signing, and records the DS records that next offers.
func (k *Keys) Accept(ctx context.Context, before, next *snapshot.Generation) []safety.Violation {
	if before == nil {
		return nil
	}
	was, revision := signedZones(before.Service), k.dsTable.Ledger.Revision()
	if len(without(slices.Clone(was), signedZones(next.Service))) > 0 {
		k.dsTable.Any.Refresh(ctx) // a concurrent version would undo the release
	}
	_, err := k.updateDS(allZones(next.Service), nil, func(origin dnswire.Name, s dnssec.DSState) dnssec.DSState {
		if s.MayExist && !s.Requires(before.Service.Hash) {
			s = s.Clear()
		}
		switch signed, enabled := slices.Contains(was, origin), next.Service.DNSSECOf(origin).Enabled; {
		case signed && !enabled && s.MayExist:
			s.ReleasedBy, k.releasedAt = next.Service.Hash, time.Now()
		case !signed && enabled:
			s.Dismissed = nil
		}
		if ds := k.offer(next.Service, origin); ds != "" {
			s = s.Offer(ds)
		}
		return s
	})
	if err != nil {
		return []safety.Violation{{Rule: catalogue.CheckParentDS, Text: err.Error()}}
	}
	if k.dsTable.Ledger.Revision() != revision {
		_ = k.storeDS(ctx) // a node that misses this keeps signing until gossip reaches it
	}
	return nil
}
