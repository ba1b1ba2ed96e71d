package admin

import (
	"cmp"
	"context"
	"net/http"
	"reflect"

	"github.com/danielgtaylor/huma/v2"

	"meridian/admin/api"
	"meridian/healthprobe"
)

// readyAnswer is the readiness response with its HTTP status.
type readyAnswer struct {
	Status int
	Body   api.Ready
}

// notReadyResponse documents a readyAnswer with status 503.
func (r *routes) notReadyResponse(description string) map[string]*huma.Response {
	schema := r.huma.OpenAPI().Components.Schemas.Schema(reflect.TypeFor[api.Ready](), true, "")
	content := map[string]*huma.MediaType{"application/json": {Schema: schema}}
	return map[string]*huma.Response{"503": {Description: description, Content: content}}
}

func (r *routes) addStatus() {
	add(r, spec{
		method: http.MethodGet, path: "/healthz", id: "getAlive", summary: "Check that the process is alive", role: open,
		limited: allowed,
		detail:  "Succeeds as long as the process can handle requests, regardless of any other problem.",
	}, func(context.Context, *struct{}) (api.Alive, error) { return api.Alive{Status: "alive"}, nil })

	add(r, spec{
		method: http.MethodGet, path: "/v1/status", id: "getStatus", summary: "Get node and cluster status",
		limited: filtered,
	}, func(ctx context.Context, _ *struct{}) (api.Status, error) {
		s, err := r.sources.Status.Status(ctx)
		s = r.trail.status(s)
		s.CompleteCauses()
		return r.ownStatus(ctx, s), err
	})

	serve(r, spec{
		method: http.MethodGet, path: "/readyz", id: "getReady", summary: "Check that the node is ready", role: open,
		limited:   allowed,
		detail:    "Returns 200 if the node has a plan and its name server is listening on at least one address. Otherwise it returns 503 with the reasons.",
		responses: r.notReadyResponse("The node has no plan or is not listening"),
	}, func(context.Context, *struct{}) (*readyAnswer, error) {
		out := &readyAnswer{Status: http.StatusOK, Body: r.sources.Readiness.Ready()}
		if !out.Body.Ready {
			out.Status = http.StatusServiceUnavailable
		}
		return out, nil
	})
}

type profileInput struct {
	Name string `path:"name" minLength:"1" maxLength:"253" pattern:"^[A-Za-z0-9_@*]([A-Za-z0-9_.-]*[A-Za-z0-9_][.]?)?$" doc:"Profile name, relative to the zone or in full" example:"shop"`
}

func (r *routes) addProfiles() {
	add(r, spec{
		method: http.MethodGet, path: "/v1/profiles", id: "listProfiles", summary: "List profiles",
		limited: filtered,
	}, r.profiles)
	add(r, spec{
		method: http.MethodGet, path: "/v1/profiles/{name}", id: "getProfile", summary: "Get a profile",
		limited: ownerOf("profile/{name}"),
	}, func(ctx context.Context, in *profileInput) (api.Profile, error) {
		p, err := r.sources.Profiles.Profile(ctx, in.Name)
		return withFailover(p), err
	})
}

func (r *routes) profiles(ctx context.Context, in *OptionalLimit) (api.Profiles, error) {
	all, err := r.sources.Profiles.Profiles(ctx)
	if err != nil {
		return api.Profiles{}, err
	}
	all = owned(ctx, r, all, func(v *api.Profile) string { return "profile/" + v.Name })
	out := api.Profiles{Total: len(all)}
	for _, p := range all[:min(len(all), cmp.Or(in.Limit, len(all)))] {
		out.Profiles = append(out.Profiles, withFailover(p))
	}
	return out, nil
}

// gatewayCache is how long Azure's API gateways cache a resolved backend, in
// seconds.
const gatewayCache = 120

// FailoverOf calculates how long a failover takes with a profile's settings, if
// probes keep a fixed schedule. ttl is in seconds.
func FailoverOf(m api.MonitorConfig, ttl uint32) api.Failover {
	tolerated, cached := float64(m.Tolerated), float64(ttl)
	best, worst := healthprobe.DetectionRange(m.Interval, m.FastInterval, m.Timeout, m.Tolerated)
	return api.Failover{
		DetectionBest:  best,
		DetectionWorst: worst,
		ClientsBest:    best + cached,
		ClientsWorst:   worst + cached,
		AzureFormula:   (m.Interval+m.Timeout)*(tolerated+1) + cached,
		BehindGateway:  worst + cached + gatewayCache,
	}
}

// withFailover returns p with the failover times of its monitor settings.
func withFailover(p api.Profile) api.Profile {
	if p.Monitor != nil {
		p.Failover = new(FailoverOf(*p.Monitor, p.TTL))
	}
	return p
}

// LocationPath names a location. This and similar types are exported because huma
// ignores unexported fields.
type LocationPath struct {
	ID string `path:"id" minLength:"1" maxLength:"255" doc:"ID or name of the location" example:"westus2"`
}

func (r *routes) addLocations() {
	add(r, spec{
		method: http.MethodGet, path: "/v1/locations", id: "listLocations", summary: "List locations",
		limited: filtered,
	}, func(ctx context.Context, _ *struct{}) (api.Locations, error) {
		all, err := r.sources.Locations.Locations(ctx)
		return api.Locations{Locations: r.ownLocations(ctx, all)}, err
	})
	add(r, spec{
		method: http.MethodGet, path: "/v1/locations/{id}", id: "getLocation", summary: "Get a location and its incoming traffic",
	}, func(ctx context.Context, in *LocationPath) (api.Location, error) {
		return r.sources.Location.Location(ctx, r.sources.Names.LocationID(in.ID))
	})
}

type geoInput struct {
	Address string `query:"address" required:"true" minLength:"1" maxLength:"64" doc:"Client address" example:"203.0.113.7"`
}

func (r *routes) addGeo() {
	add(r, spec{
		method: http.MethodGet, path: "/v1/geo", id: "lookUpAddress", summary: "Locate a client address",
		limited: allowed,
	}, func(ctx context.Context, in *geoInput) (api.GeoResult, error) {
		a, err := parseAddress("address", in.Address)
		if err != nil {
			return api.GeoResult{}, err
		}
		return r.sources.Geo.Geo(ctx, a)
	})
}

func (r *routes) addZone() {
	add(r, spec{
		method: http.MethodGet, path: "/v1/zone", id: "getZone", summary: "Get the delegation records and the result of the last check",
	}, func(ctx context.Context, _ *struct{}) (api.Zone, error) { return r.sources.Zone.Zone(ctx) })
	add(r, spec{
		method: http.MethodPost, path: "/v1/zone/check", id: "checkZone", summary: "Check the delegation now", role: api.Operator,
		detail: "Queries the parent zone's name servers and every configured name server over UDP and TCP, and compares their answers.",
	}, func(ctx context.Context, _ *struct{}) (api.ZoneCheck, error) { return r.sources.Zone.CheckZone(ctx) })
}
