package admin

import (
	"context"
	"net/http"

	"meridian/admin/api"
)

// ActiveLocations changes the active location of a profile with singleActive, and which may follow it.
type ActiveLocations interface {
	Switchover(ctx context.Context, profile, to string, pause bool, t api.ChangeOptions) (api.Change, error)
	Release(ctx context.Context, profile, location string, t api.ChangeOptions) (api.Change, error)
}

// profileChangeInput is the input of an operation that changes the activation or steering of a profile.
type profileChangeInput[B any] struct {
	MutationParams
	Profile string `path:"profile" minLength:"1" maxLength:"253" doc:"Profile name, relative to the zone or in full" example:"shop"`
	Body    B
}

func (r *routes) addActivation() {
	order(r, spec{
		method: http.MethodPatch, path: "/v1/profiles/{profile}/activation", id: "patchProfileActivation",
		role: api.Operator, limited: ownerOf("profile/{profile}"),
		summary: "Activate a location for a profile with singleActive, or remove that override",
		detail: "Any node accepts the request, even without a majority. While the override applies, automatic failover " +
			"and the majority rule are off for the profile. If the active location changes, the others are deposed, unless " +
			"the profile has failback: auto. Unless wait is none, the call also waits until the location " +
			"is active. The finding outOfContact warns that another location may still be active.",
	}, func(in *profileChangeInput[api.ActivationPatch]) ordered[api.Change] {
		s := setting{object: "profileActivation/" + in.Profile, property: "activeLocation", lease: in.Body.For}
		if in.Body.Location != nil {
			s.value = new(r.sources.Names.LocationID(*in.Body.Location))
		}
		return r.set(s, in.Body.Reason, in.Body.Bypass)
	})
	order(r, spec{
		method: http.MethodPost, path: "/v1/profiles/{profile}/switchover", id: "switchoverProfile",
		role: api.Operator, limited: ownerOf("profile/{profile}"),
		summary: "Move a profile with singleActive to another location",
		detail: "Drains the active location, holds requests, and opens the new location when it is ready. If that takes " +
			"longer than the timeout, the status is 202, and the notes say what to do. Repeat the call to keep waiting.",
	}, func(in *profileChangeInput[api.Switchover]) ordered[api.Change] {
		do := func(ctx context.Context, t api.ChangeOptions) (api.Change, error) {
			return r.sources.Active.Switchover(ctx, in.Profile, r.sources.Names.LocationID(in.Body.Location), in.Body.Pause, t)
		}
		return ordered[api.Change]{target: "profile/" + in.Profile, reason: in.Body.Reason, do: do}
	})
	order(r, spec{
		method: http.MethodPost, path: "/v1/profiles/{profile}/release", id: "releaseProfileLocation",
		role: api.Operator, limited: ownerOf("profile/{profile}"),
		summary: "Make a deposed location a standby again", detail: "The active location does not change.",
	}, func(in *profileChangeInput[api.LocationRelease]) ordered[api.Change] {
		do := withArgs(r.sources.Active.Release, in.Profile, r.sources.Names.LocationID(in.Body.Location))
		return ordered[api.Change]{target: "profile/" + in.Profile, reason: in.Body.Reason, do: do}
	})
}
