package admin

import (
	"context"
	"net/http"

	"meridian/admin/api"
)

// routeReadyPath is followed by the name of a BGP route.
const routeReadyPath = "/readyz/bgp/"

// reportBGPSpeaker is called several times a second, so it is not audited.
const reportBGPSpeaker = "reportBGPSpeaker"

// BGPSource decides which of the node's BGP routes should be announced.
type BGPSource interface {
	BGPRoutes() api.BGPRoutes
	// NoteSpeaker records which routes the BGP speaker has, and whether each is enabled.
	NoteSpeaker(api.BGPSpeaker)
}

type bgpSpeakerInput struct{ Body api.BGPSpeaker }

type bgpRouteInput struct {
	Name string `path:"name" minLength:"1" maxLength:"64" doc:"Name of the route" example:"meridian_dns"`
}

func (r *routes) addBGP() {
	add(r, spec{
		method: http.MethodGet, path: "/v1/bgp/routes", id: "listBGPRoutes",
		summary: "List this node's BGP routes, and whether to announce them",
	}, r.bgpRoutes)
	add(r, spec{
		method: http.MethodPut, path: "/v1/bgp/speaker", id: reportBGPSpeaker, role: api.Operator,
		summary: "Report which routes the BGP speaker has enabled",
		detail: "The report is trusted for 5 s, and is not audited. Other nodes rely on it before they withdraw a route. " +
			"Returns the same result as listBGPRoutes.",
	}, r.reportBGPSpeaker)

	serve(r, spec{
		method: http.MethodGet, path: routeReadyPath + "{name}", id: "getBGPRouteReady",
		summary: "Check whether to announce a BGP route", role: open, limited: allowed,
		detail:    "Returns 200 if the route should be announced. Otherwise it returns 503 with the reason.",
		responses: r.notReadyResponse("The route should be withdrawn"),
	}, r.bgpRouteReady)
}

func (r *routes) bgpRoutes(context.Context, *struct{}) (api.BGPRoutes, error) {
	return r.sources.BGP.BGPRoutes(), nil
}

func (r *routes) reportBGPSpeaker(_ context.Context, in *bgpSpeakerInput) (api.BGPRoutes, error) {
	r.sources.BGP.NoteSpeaker(in.Body)
	return r.sources.BGP.BGPRoutes(), nil
}

func (r *routes) bgpRouteReady(_ context.Context, in *bgpRouteInput) (*readyAnswer, error) {
	for _, route := range r.sources.BGP.BGPRoutes().Routes {
		if route.Name != in.Name {
			continue
		}
		if route.Announce {
			return &readyAnswer{Status: http.StatusOK, Body: api.Ready{Ready: true}}, nil
		}
		why := api.Ready{Reasons: []string{route.Reason}}
		return &readyAnswer{Status: http.StatusServiceUnavailable, Body: why}, nil
	}
	return nil, api.Errorf(api.NotFound, "route %q is not listed under bgp.routes in the node file", shown(in.Name))
}
