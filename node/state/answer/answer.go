package answer

import (
	"net/netip"
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/dnsserver"
	"meridian/internal/network/dnswire"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// Question converts a request. It returns api.Invalid for an invalid name or type.
func Question(service *configs.Service, q api.ResolveRequest) (dnsserver.Question, error) {
	name, err := qualify(service, q.Name)
	if err != nil {
		return dnsserver.Question{}, api.Errorf(api.Invalid, "name: %v", err)
	}
	rrtype, err := dnswire.ParseType(q.Type)
	if err != nil {
		return dnsserver.Question{}, api.Errorf(api.Invalid, "type: %v", err)
	}
	from := q.Resolver.Unmap()
	if !from.IsValid() {
		from = netip.AddrFrom4([4]byte{127, 0, 0, 1})
	}
	return dnsserver.Question{Name: name, Type: rrtype, Client: q.Client, Resolver: from, ChecksSource: q.Resolver.IsValid()}, nil
}

// qualify turns the name in a request into a fully qualified one. A name is left as it
// is if it is in one of the plan's zones or ends with a dot. Otherwise the service's
// zone is appended if the result is a known name or the name is a single label.
func qualify(service *configs.Service, s string) (dnswire.Name, error) {
	name, err := dnswire.ParseName(s)
	if err != nil {
		return "", err
	}
	for _, z := range service.Zones {
		if name.IsSubdomainOf(z.Origin) {
			return name, nil
		}
	}
	if name == "." || s[len(s)-1] == '.' {
		return name, nil
	}
	child, err := service.Zones[0].Origin.Child(s)
	if err != nil {
		return "", err
	}
	id, match := service.ProfileOf(strings.TrimSuffix(string(child), "."))
	// A wildcard at the apex would also match the full names of other zones.
	known := match == configs.HostDeclared && service.Plan.Profiles[id].Name != "*"
	if known || !slices.Contains([]byte(s), '.') {
		return child, nil
	}
	return name, nil
}

// Describe converts a reply of l.View. The trace is nil unless a profile decided the answer.
func Describe(l *snapshot.Live, q dnsserver.Question, reply dnsserver.Reply) (api.ResolveResult, *routing.Trace) {
	out := api.ResolveResult{
		Name: string(q.Name), Type: dnswire.TypeName(q.Type), Resolver: q.Resolver.String(),
		Rcode: reply.Rcode, Scope: int(reply.Scope), Generation: l.Number,
	}
	if q.Client.IsValid() {
		out.Client = q.Client.Masked().String()
	}
	for _, r := range reply.Answers {
		out.Answers = append(out.Answers, api.Record{Name: string(r.Name), Type: r.Type, TTL: r.TTL, Data: r.Data})
		out.TTL = r.TTL
	}
	if !reply.Decided {
		return out, nil
	}
	trace := l.Snapshot.Explain(&reply.Query)
	if len(out.Answers) > 0 {
		trace.Outcome.TTL = out.TTL // for a flattened name it may be less than the profile's
	}
	out.Profile, out.Block = string(trace.Profile), trace.Block
	out.TTL, out.Reason = trace.Outcome.TTL, trace.Outcome.Reason.String()
	out.Endpoints = trace.Outcome.Endpoints
	if len(trace.Geo) > 0 {
		out.Geo = string(trace.Geo[0])
	}
	return out, trace
}
