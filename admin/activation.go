package admin

import (
	"net/http"

	"meridian/admin/api"
)

type patchActivationInput struct {
	MutationParams
	Profile string `path:"profile" minLength:"1" maxLength:"253" doc:"Profile name, relative to the zone or in full" example:"shop"`
	Body    api.ActivationPatch
}

func (r *routes) addActivation() {
	order(r, spec{
		method: http.MethodPatch, path: "/v1/profiles/{profile}/activation", id: "patchProfileActivation",
		role: api.Operator, needs: r.switches(), limited: ownerOf("profile/{profile}"),
		summary: "Activate a location for a profile with singleActive, or remove that override",
		detail: "Any node accepts the request, even without a majority. While the override applies, automatic failover " +
			"and the majority rule are off for the profile. Unless wait is none, the call also waits until the location " +
			"is active. The finding outOfContact warns that another location may still be active.",
	}, func(in *patchActivationInput) ordered[api.Change] {
		s := setting{object: "profileActivation/" + in.Profile, property: "activeLocation", lease: in.Body.For}
		if in.Body.Location != nil {
			s.value = new(r.locationID(*in.Body.Location))
		}
		return r.set(s, in.Body.Reason, in.Body.Bypass)
	})
}
