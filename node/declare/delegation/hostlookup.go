package delegation

import (
	"context"
	"fmt"
	"net/netip"
	"sync"

	"github.com/miekg/dns"

	"meridian/dnsserver"
	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// hostLookup finds records during one check, and looks up each set only once. Names that Meridian serves are
// answered from the plan, so that host names can be checked before the zone is delegated.
type hostLookup struct {
	live     *snapshot.Live
	resolver *resolver.Resolver
	cuts     map[dnswire.Name]*dnsserver.Zone // the plan's zones, and nil for the subzones that they delegate
	results  sync.Map                         // from dnsserver.Question to a function that returns its records
}

func newHostLookup(l *snapshot.Live, r *resolver.Resolver) *hostLookup {
	cuts, zones := map[dnswire.Name]*dnsserver.Zone{}, l.Service.Zones
	for i := range zones {
		for _, record := range zones[i].Records {
			if record.Type == dns.TypeNS {
				cuts[record.Name] = nil
			}
		}
	}
	for i := range zones {
		cuts[zones[i].Origin] = &zones[i]
	}
	return &hostLookup{live: l, resolver: r, cuts: cuts}
}

// zoneOf returns the zone of the plan that is authoritative for a name, or nil.
func (h *hostLookup) zoneOf(name dnswire.Name) *dnsserver.Zone {
	for ; name != "."; name = name.Parent() {
		if zone, found := h.cuts[name]; found {
			return zone
		}
	}
	return nil
}

// profileAt returns the profile that answers for a name.
func (h *hostLookup) profileAt(name dnswire.Name) (routing.ProfileID, bool) {
	zone := h.zoneOf(name)
	if zone == nil {
		return 0, false
	}
	if id, found := zone.Profiles[name]; found {
		return id, true
	}
	for _, rrtype := range []uint16{dns.TypeA, dns.TypeAAAA} { // a wildcard may match
		if reply, err := h.live.View.Ask(localQuestion(name, rrtype)); err == nil && reply.Decided {
			return reply.Query.Profile, true
		}
	}
	return 0, false
}

func localQuestion(name dnswire.Name, rrtype uint16) dnsserver.Question {
	return dnsserver.Question{Name: name, Type: rrtype, Resolver: netip.IPv6Loopback()}
}

// records returns the records of a type at a name, without following a CNAME record.
func (h *hostLookup) records(ctx context.Context, name dnswire.Name, rrtype uint16) ([]dnswire.Record, error) {
	q := localQuestion(name, rrtype)
	result, _ := h.results.LoadOrStore(q, sync.OnceValues(func() ([]dnswire.Record, error) {
		if h.zoneOf(name) != nil {
			return h.planRecords(q)
		}
		return h.resolver.Records(ctx, name, rrtype)
	}))
	return result.(func() ([]dnswire.Record, error))()
}

func (h *hostLookup) planRecords(q dnsserver.Question) (out []dnswire.Record, _ error) {
	reply, err := h.live.View.Ask(q)
	if err != nil {
		return nil, fmt.Errorf("looking up %s in the plan: %w", q.Name, err)
	}
	for _, answer := range reply.Answers {
		if answer.Type != dnswire.TypeName(q.Type) {
			break
		}
		record, err := dnswire.ParseRecord(dnswire.Record{Name: q.Name, Type: q.Type}, answer.Data, ".")
		if err != nil {
			return nil, fmt.Errorf("reading the records of %s: %w", q.Name, err)
		}
		out = append(out, record)
	}
	return out, nil
}

// chain returns a name and the targets of its CNAME records, in order. After an error, it returns those it found.
func (h *hostLookup) chain(ctx context.Context, name dnswire.Name) ([]dnswire.Name, error) {
	names := []dnswire.Name{name}
	for range resolver.MaxAliases + 1 {
		aliases, err := h.records(ctx, name, dns.TypeCNAME)
		if len(aliases) == 0 {
			return names, err
		}
		target, valid := aliases[0].Target()
		if !valid {
			return names, &resolver.Error{Name: name, Kind: resolver.BadReply}
		}
		name, names = target, append(names, target)
	}
	return names, &resolver.Error{Name: names[0], Kind: resolver.AliasLoop}
}

// resolve returns the records of some types at the end of a name's CNAME chain.
func (h *hostLookup) resolve(ctx context.Context, name dnswire.Name, types ...uint16) (out []dnswire.Record, _ error) {
	names, err := h.chain(ctx, name)
	if err != nil {
		return nil, err
	}
	for _, rrtype := range types {
		records, err := h.records(ctx, names[len(names)-1], rrtype)
		if err != nil {
			return nil, err
		}
		out = append(out, records...)
	}
	return out, nil
}
