package dnssec

import (
	"maps"
	"slices"

	"github.com/miekg/dns"

	"meridian/configs"
	"meridian/dnsserver"
	"meridian/internal/dnssec"
	"meridian/internal/network/dnswire"
	"meridian/node/state/snapshot"
)

// ZoneKeys decides how each zone of a plan is served: signed with the keys in its entry,
// refused if the entry is nil, or unsigned if it has none.
// A node that lacks the key of a signed zone answers without signatures instead of refusing, if no DS
// record may exist and the parent or an operator has confirmed that there is none. Keys outlive a plan that
// turns DNSSEC off, and sign again if it is enabled later or a DS record appears.
func (k *Keys) ZoneKeys(s *configs.Service) map[dnswire.Name]*dnsserver.ZoneKeys {
	if len(k.load())+len(k.loadDS()) == 0 && !s.SignsAnyZone() {
		return nil
	}
	usable, out := k.usableKeys(s), map[dnswire.Name]*dnsserver.ZoneKeys{}
	for _, origin := range allZones(s) {
		state, o, keys := k.dsState(origin), k.observation(origin), usable[origin]
		switch required := state.Requires(s.Hash); {
		case required && (o.wrongClock || k.record(origin).Mismatch(o.othersMatch)):
			out[origin] = nil
		case required && !k.onlyHasDS(s, origin):
			out[origin] = keys
		case !s.DNSSECOf(origin).Enabled:
		case keys != nil || !o.absent && !state.Confirmed:
			out[origin] = keys
		}
	}
	return out
}

// onlyHasDS reports whether a DS record is the only sign that a zone should be signed. Either the
// record is stale, or this node has lost its state. Refusing queries only helps in the second case,
// in which other name servers sign. Otherwise it also breaks resolvers that do not validate.
func (k *Keys) onlyHasDS(s *configs.Service, origin dnswire.Name) bool {
	state := k.dsState(origin)
	return state.MayExist && state.Offered == "" && !k.hasRecord(origin) && !s.DNSSECOf(origin).Enabled
}

// Refused lists the zones that this name server cannot answer correctly. l may be nil.
func (k *Keys) Refused(l *snapshot.Live) (out []dnswire.Name) {
	if l == nil || !k.opts.NameServer {
		return nil
	}
	for origin, keys := range l.ZoneKeys {
		if keys == nil {
			out = append(out, origin)
		}
	}
	slices.Sort(out)
	return out
}

// usableKeys returns the keys of all zones that this node can sign.
func (k *Keys) usableKeys(s *configs.Service) map[dnswire.Name]*dnsserver.ZoneKeys {
	k.load()
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.signing != nil && k.config == s.DNSSEC && maps.Equal(k.byZone, s.ZoneDNSSEC) && maps.EqualFunc(k.foreign, s.ForeignKeys, sameRecords) {
		return k.signing
	}
	k.signing, k.config, k.byZone, k.foreign = map[dnswire.Name]*dnsserver.ZoneKeys{}, s.DNSSEC, s.ZoneDNSSEC, s.ForeignKeys
	for origin, r := range k.records {
		if len(r.Sets) == 0 {
			continue
		}
		keys, err := signingKeys(r.Zone, s.DNSSECOf(origin), foreignKeys(s, origin))
		if err != nil {
			k.opts.Logger.Error("dnssec keys not usable", "zone", string(origin), "error", err)
			continue
		}
		k.signing[origin] = keys
	}
	return k.signing
}

func signingKeys(z dnssec.Zone, c configs.DNSSEC, foreign []*dns.DNSKEY) (*dnsserver.ZoneKeys, error) {
	var keys []dnsserver.SigningKey
	for _, set := range z.Sets {
		for i, key := range set.Keys {
			private, err := key.Signer()
			if err != nil {
				return nil, err
			}
			public := key.DNSKEY(z.Origin)
			at := slices.IndexFunc(keys, func(s dnsserver.SigningKey) bool { return *s.Public == *public })
			if at < 0 { // an imported key can be in several sets
				at, keys = len(keys), append(keys, dnsserver.SigningKey{Public: public, Private: private})
			}
			s := &keys[at]
			s.SignsKeys = s.SignsKeys || i == 0
			s.SignsZone = s.SignsZone || i == len(set.Keys)-1
			s.InParent = s.InParent || c.Enabled && i == 0 && set.ID == z.Progress.Offered
		}
	}
	for _, key := range foreign {
		if !slices.ContainsFunc(keys, func(s dnsserver.SigningKey) bool { return dns.IsDuplicate(s.Public, key) }) {
			keys = append(keys, dnsserver.SigningKey{Public: key, Foreign: true})
		}
	}
	return dnsserver.NewZoneKeys(z.Origin, keys, uint32(c.KeyTTL.Seconds()), c.DeleteDS)
}
