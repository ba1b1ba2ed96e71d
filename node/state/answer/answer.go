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
		Rcode: reply.Rcode, Scope: int(reply.Scope), Generation: l.Number, TTL: reply.NegativeTTL,
	}
	if q.Client.IsValid() {
		out.Client = q.Client.Masked().String()
	}
	for _, r := range reply.Answers {
		out.Answers = append(out.Answers, api.Record{Name: string(r.Name), Type: r.Type, TTL: r.TTL, Data: r.Data})
		out.TTL = r.TTL
	}
	if !reply.Decided {
		out.Why = whyWithoutProfile(&out)
		return out, nil
	}
	trace := l.Snapshot.Explain(&reply.Query)
	trace.Outcome.TTL = out.TTL // for a flattened name or a negative answer, it differs from the profile's
	out.Profile, out.Block = string(trace.Profile), trace.Block
	out.Reason, out.Why = trace.Outcome.Reason.String(), why(trace.Outcome.Reason)
	if l.Snapshot.ProfileStatus(reply.Query.Profile) == routing.Disabled {
		out.Why = "the profile is disabled"
	}
	out.Endpoints = trace.Outcome.Endpoints
	if len(trace.Geo) > 0 {
		out.Geo = string(trace.Geo[0])
	}
	return out, trace
}

// why explains the answer of a profile.
func why(reason routing.Reason) string {
	return map[routing.Reason]string{
		routing.ReasonAvailable:  "selected from the available endpoints",
		routing.ReasonDrill:      "only endpoints that are drained or in a drill are left",
		routing.ReasonFailOpen:   "only unhealthy endpoints are left",
		routing.ReasonNoMatch:    "no usable endpoint is mapped to this client",
		routing.ReasonNoAddress:  "no enabled endpoint has a known address",
		routing.ReasonOff:        "all endpoints that this client may use are disabled",
		routing.ReasonNoMajority: "this node is out of contact with too many locations",
	}[reason]
}

// whyWithoutProfile explains an answer that no profile has decided.
func whyWithoutProfile(r *api.ResolveResult) string {
	if len(r.Answers) > 0 {
		return "static record in the zone"
	}
	return map[string]string{
		"NXDOMAIN": "the name does not exist",
		"NOERROR":  "this server has no " + r.Type + " record for the name",
		"REFUSED":  "the name is not in a zone that this server answers for this resolver",
	}[r.Rcode]
}
