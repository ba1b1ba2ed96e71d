package admin

import (
	"cmp"
	"context"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"meridian/admin/api"
)

// Source prefix lengths resolvers use in EDNS client subnet (RFC 7871 §11.1);
// assumed for a client that is given as a bare address.
const (
	sourceBits4 = 24
	sourceBits6 = 56
)

type resolveInput struct {
	Name     string `query:"name" required:"true" minLength:"1" maxLength:"255" doc:"Name to resolve, fully qualified or relative to the zone" example:"contoso"`
	Client   string `query:"client" maxLength:"64" doc:"Client address or network. An address is shortened to its /24 or /56, as resolvers do. If this is omitted, the resolver's address is used" example:"203.0.113.7"`
	Resolver string `query:"resolver" maxLength:"64" doc:"Address of the resolver that sends the query. The default is loopback" example:"192.0.2.53"`
	Type     string `query:"type" default:"A" pattern:"^[A-Za-z][A-Za-z0-9-]{0,15}$" doc:"Query type" example:"AAAA"`
	Explain  bool   `query:"explain" doc:"Include a trace of the routing decision"`
	At       string `query:"at" maxLength:"40" doc:"Replay the answers that all name servers gave at this time (RFC 3339)" example:"2026-12-28T14:05:00Z"`
}

func (r *routes) addResolve() {
	add(r, spec{
		method: http.MethodGet, path: "/v1/resolve", id: "resolve", summary: "Resolve a name as a given client",
		limited: checked,
		detail:  "Returns the answer that the name server would give now, or with at, those that all name servers gave at an earlier time. The query is not counted in metrics.",
	}, r.resolve)
}

func (r *routes) resolve(ctx context.Context, in *resolveInput) (api.ResolveResult, error) {
	q := api.ResolveRequest{Name: in.Name, Type: strings.ToUpper(in.Type), Explain: in.Explain}
	var err error
	if q.Client, err = parseClient(in.Client); err != nil {
		return api.ResolveResult{}, err
	}
	if q.Resolver, err = parseAddress("resolver", in.Resolver); err != nil {
		return api.ResolveResult{}, err
	}
	if in.At != "" {
		return r.replay(ctx, q, in.At)
	}
	out, err := r.sources.Resolver.Resolve(ctx, q)
	if out.Profile != "" && !r.owns(ctx, "profile/"+out.Profile) { // other answers are public DNS data
		return api.ResolveResult{}, mustBeUnrestricted(ctx, "resolving the names of other profiles")
	}
	return out, err
}

func (r *routes) replay(ctx context.Context, q api.ResolveRequest, at string) (out api.ResolveResult, err error) {
	if q.At, err = time.Parse(time.RFC3339, at); err != nil {
		return out, api.Errorf(api.Invalid, "at %q: must be a time such as 2026-12-28T14:05:00Z", at)
	}
	out, err = r.sources.Replay.Resolve(ctx, q)
	for i := range out.Groups {
		g := &out.Groups[i]
		if g.Profile != "" && !r.owns(ctx, "profile/"+g.Profile) {
			return api.ResolveResult{}, mustBeUnrestricted(ctx, "resolving the names of other profiles")
		}
		g.Causes = r.ownEvents(ctx, g.Causes)
		r.hideOtherProfiles(ctx, g.Causes)
	}
	return out, err
}

// parseClient parses an address or a network, and returns the zero Prefix for "". It
// does not mask the address, but it unmaps an IPv4-mapped one.
func parseClient(s string) (netip.Prefix, error) {
	if p, err := netip.ParsePrefix(s); err == nil {
		return p, nil
	}
	a, err := parseAddress("client", s)
	switch {
	case err != nil:
		return netip.Prefix{}, api.Errorf(api.Invalid, "client %q: must be an address (203.0.113.7) or a network (203.0.113.0/24)", s)
	case !a.IsValid():
		return netip.Prefix{}, nil
	case a.Unmap().Is4():
		return netip.PrefixFrom(a.Unmap(), sourceBits4), nil
	default:
		return netip.PrefixFrom(a, sourceBits6), nil
	}
}

// parseAddress parses an address without a zone, and returns the zero Addr for "".
func parseAddress(field, s string) (netip.Addr, error) {
	if s == "" {
		return netip.Addr{}, nil
	}
	a, err := netip.ParseAddr(s)
	if err != nil || a.Zone() != "" {
		return netip.Addr{}, api.Errorf(api.Invalid, "%s %q: must be an IPv4 or IPv6 address without a zone", field, s)
	}
	return a, nil
}

func (r *routes) addRequests() {
	add(r, spec{
		method: http.MethodPost, path: "/v1/request", id: "explainRequest", summary: "Trace a request without sending it", role: api.Viewer,
		preview: true,
		detail:  "Runs the gateway's routing and policies with the active plan. Nothing is sent to a backend or counted in metrics.",
	}, r.request)
}

func (r *routes) request(ctx context.Context, in *struct{ Body api.RequestQuery }) (api.RequestResult, error) {
	q := in.Body
	u, err := url.Parse(q.URL)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
		return api.RequestResult{}, api.Errorf(api.Invalid, "url %.200q: must be an http or https URL with a host, such as https://contoso.gtm.example.com/suffix/foo", q.URL)
	}
	if _, err := parseAddress("client", q.Client); err != nil {
		return api.RequestResult{}, err
	}
	q.Method = cmp.Or(q.Method, http.MethodGet)
	if q.Location != "" {
		q.Location = r.sources.Names.LocationID(q.Location)
	}
	return r.sources.Requests.Request(ctx, q)
}
