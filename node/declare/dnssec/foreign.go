package dnssec

import (
	"context"
	"fmt"
	"slices"

	"github.com/miekg/dns"

	"meridian/configs"
	"meridian/dnsserver"
	"meridian/internal/catalogue"
	"meridian/internal/dnssec"
	"meridian/internal/network/dnswire"
	"meridian/node/declare/delegation"
	"meridian/node/state/safety"
	"meridian/node/state/snapshot"
)

// foreignKeys returns the keys of another provider that a zone publishes (RFC 8901 §2.1.2).
func foreignKeys(s *configs.Service, origin dnswire.Name) (keys []*dns.DNSKEY) {
	for _, r := range s.ForeignKeys[origin] {
		if key, ok := r.RR.(*dns.DNSKEY); ok {
			keys = append(keys, key)
		}
	}
	return keys
}

func sameRecords(a, b []dnswire.Record) bool {
	return slices.EqualFunc(a, b, func(x, y dnswire.Record) bool { return x.Data() == y.Data() })
}

// servedElsewhere reports whether the delegation and all DS records belong to the provider of
// the foreign keys. It then does no harm that no DS record matches our keys.
func servedElsewhere(s *configs.Service, origin dnswire.Name, ds []string, delegated []dnsserver.NameServer) bool {
	keys := foreignKeys(s, origin)
	return len(ds) > 0 && !delegatesTo(s, delegated) && !slices.ContainsFunc(ds, func(record string) bool {
		return !slices.ContainsFunc(keys, func(key *dns.DNSKEY) bool { return dnssec.RefersTo([]string{record}, key) })
	})
}

// wantedDS returns the DS records that the parent should have, or nil if ours is not safe yet.
func wantedDS(s *configs.Service, z dnssec.Zone) []string {
	if z.OfferedDS() == "" {
		return nil
	}
	out := []string{z.OfferedDS()}
	foreign := foreignKeys(s, z.Origin)
	for _, ds := range z.Parent.DS { // the plan may list only the other provider's ZSK, or an earlier KSK
		if len(foreign) > 0 && !z.Matches([]string{ds}, z.Sets...) {
			out = append(out, ds)
		}
	}
	for _, key := range foreign {
		ds := key.ToDS(dns.SHA256)
		if ds != nil && key.Flags&dns.SEP != 0 && !dnssec.RefersTo(out, key) {
			out = append(out, dnssec.FormatDS(ds))
		}
	}
	return out
}

// checkForeignKeys holds a plan whose change to the foreign keys would break validation.
// That is the case if it adds a key with another algorithm, or removes one that a delegated server signs with.
// A removal is also held while the parent or a delegated server of the other provider does not answer.
func (k *Keys) checkForeignKeys(ctx context.Context, before *snapshot.Generation, next *configs.Service) (held []safety.Violation) {
	previous := &configs.Service{}
	if before != nil && !before.Provisional() {
		previous = before.Service
	}
	for _, origin := range signedZones(next) {
		if sameRecords(previous.ForeignKeys[origin], next.ForeignKeys[origin]) {
			continue
		}
		for _, why := range []string{k.checkAddedKeys(next, origin), k.checkRemovedKeys(ctx, previous, next, origin)} {
			if why != "" {
				held = append(held, safety.Violation{Rule: catalogue.CheckDNSSECKeys, Text: why})
			}
		}
	}
	return held
}

func (k *Keys) checkAddedKeys(s *configs.Service, origin dnswire.Name) string {
	algorithm := dns.StringToAlgorithm[s.DNSSEC.Algorithm]
	if own := k.record(origin).Current().Keys; len(own) > 0 {
		algorithm = own[0].Algorithm
	}
	return checkAlgorithm(s, origin, algorithm)
}

// checkAlgorithm explains why a zone cannot be signed with an algorithm, or returns "". Every
// algorithm in the DNSKEY set must sign every answer (RFC 8901 §4).
func checkAlgorithm(s *configs.Service, origin dnswire.Name, algorithm uint8) string {
	for _, key := range foreignKeys(s, origin) {
		if key.Algorithm != algorithm {
			return fmt.Sprintf("DNSKEY record %d of %s has algorithm %d, but Meridian's key has algorithm %d; both providers must use the same algorithm",
				key.KeyTag(), origin, key.Algorithm, algorithm)
		}
	}
	return ""
}

func (k *Keys) checkRemovedKeys(ctx context.Context, previous, next *configs.Service, origin dnswire.Name) string {
	had, kept := foreignKeys(previous, origin), foreignKeys(next, origin)
	if !slices.ContainsFunc(had, func(key *dns.DNSKEY) bool { return !delegation.ShareKey(kept, key) }) {
		return ""
	}
	for _, set := range k.record(origin).Sets {
		kept = append(kept, set.Keys[len(set.Keys)-1].DNSKEY(origin))
	}
	parent := k.lookUpParent(ctx, origin)
	if len(parent.found.Servers) == 0 && !delegation.NeverPublic(origin) {
		return fmt.Sprintf("%s may still be delegated to the provider of a removed DNSKEY record, because its parent could not be checked (%s)", origin, parent.Error)
	}
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	for _, server := range k.opts.Delegation().ServerKeys(ctx, origin, parent.found.NameServers) {
		if server.Silent && !delegatesTo(next, []dnsserver.NameServer{{Name: server.Name}}) {
			return fmt.Sprintf("%s is still delegated to %s, which does not answer and may sign with a removed DNSKEY record", origin, server)
		}
		if delegation.ShareKey(server.SignZone, had...) && !delegation.ShareKey(server.SignZone, kept...) {
			return fmt.Sprintf("%s is still delegated to %s, which signs with key %d; keep that DNSKEY record", origin, server, server.SignZone[0].KeyTag())
		}
	}
	return ""
}
