package admin

import (
	"net/http"

	"meridian/admin/api"
)

type endMaintenanceInput struct {
	MutationParams
	ReasonInput
	Profile string `path:"profile" minLength:"1" maxLength:"253" doc:"Profile name, relative to the zone or in full" example:"shop"`
}

func (r *routes) addMaintenance() {
	const path, kind, property = "/v1/profiles/{profile}/maintenance", "profileMaintenance/", "maintenance"
	order(r, spec{
		method: http.MethodPut, path: path, id: "startMaintenance", role: api.Operator, limited: ownerOf("profile/{profile}"),
		summary: "Put a service into maintenance, or extend its maintenance",
		detail:  "Any node accepts the request. Gateways respond to the service's requests with status 503 and a page.",
	}, func(in *profileChangeInput[api.Maintenance]) ordered[api.Change] {
		s := setting{object: kind + in.Profile, property: property, value: new("true"), lease: in.Body.For, page: in.Body.Page}
		return r.set(s, in.Body.Reason, nil)
	})
	order(r, spec{
		method: http.MethodDelete, path: path, id: "endMaintenance", role: api.Operator, limited: ownerOf("profile/{profile}"),
		summary: "End the maintenance of a service",
	}, func(in *endMaintenanceInput) ordered[api.Change] {
		return r.set(setting{object: kind + in.Profile, property: property}, in.Reason, in.Bypass)
	})
}
