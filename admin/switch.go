package admin

import (
	"context"
	"net/http"
	"strconv"
	"time"

	"meridian/admin/api"
)

// longestFreeze limits how long automatic failover can be paused, because a forgotten
// freeze would hide every failure.
const longestFreeze = 24 * time.Hour

// longestRamp limits the gradual return of a location.
const longestRamp = 7 * 24 * time.Hour

// locationInput is the input of an operation that changes a location.
type locationInput[B any] struct {
	MutationParams
	LocationPath
	Body B
}

type patchProfileLocationInput struct {
	MutationParams
	Name string `path:"name" minLength:"1" maxLength:"253" doc:"Profile name, relative to the zone or in full" example:"shop"`
	LocationPath
	Body api.LocationPatch
}

type patchProfileInput struct {
	MutationParams
	Name string `path:"name" minLength:"1" maxLength:"253" doc:"Name relative to the zone" example:"shop"`
	Body api.ProfilePatch
}

type patchEndpointInput struct {
	MutationParams
	Name     string `path:"name" minLength:"1" maxLength:"253" doc:"Profile name, relative to the zone or in full" example:"shop"`
	Endpoint string `path:"endpoint" minLength:"1" maxLength:"253" example:"us"`
	Body     api.EndpointPatch
}

type patchTargetInput struct {
	MutationParams
	TargetPath
	Body api.TargetPatch
}

func (r *routes) addSwitches() {
	order(r, spec{
		method: http.MethodPatch, path: "/v1/locations/{id}", id: "patchLocation", summary: "Disable or enable a location", role: api.Operator,
		detail: "Any node accepts the request. Setting disableGateway to false removes the override, or adds an enabling override if the plan disables the location. Setting it to null always removes the override.",
	}, func(in *locationInput[api.LocationPatch]) ordered[api.Change] {
		return r.setLocation("", r.sources.Names.LocationID(in.ID), in.Body)
	})
	order(r, spec{
		method: http.MethodPatch, path: "/v1/profiles/{name}/locations/{id}", id: "patchProfileLocation", summary: "Disable or enable a location for one profile", role: api.Operator,
		limited: ownerOf("profile/{name}"),
		detail:  "Moves the profile's DNS answers and late requests. The overrides of the whole location and of single endpoints still apply.",
	}, func(in *patchProfileLocationInput) ordered[api.Change] {
		return r.setLocation(in.Name, r.sources.Names.LocationID(in.ID), in.Body)
	})
	order(r, spec{
		method: http.MethodPatch, path: "/v1/profiles/{name}", id: "patchProfile", summary: "Disable or enable a profile", role: api.Operator,
		limited: ownerOf("profile/{name}"),
	}, func(in *patchProfileInput) ordered[api.Change] {
		b := in.Body
		return r.set(setting{object: "profile/" + in.Name, property: "profileStatus", value: b.Status, lease: b.For}, b.Reason, b.Bypass)
	})
	order(r, spec{
		method: http.MethodPatch, path: "/v1/profiles/{name}/endpoints/{endpoint}", id: "patchEndpoint", summary: "Disable or enable an endpoint", role: api.Operator,
		limited: ownerOf("profile/{name}"),
	}, func(in *patchEndpointInput) ordered[api.Change] {
		b := in.Body
		return r.set(setting{
			object: "endpoint/" + in.Name + "/" + in.Endpoint, property: "endpointStatus", value: b.Status,
			off: "Disabled", shed: "shed", lease: b.For, share: b.Share,
		}, b.Reason, b.Bypass)
	})
	order(r, spec{
		method: http.MethodPatch, path: "/v1/targets/{target}", id: "patchTarget", summary: "Force the health status of a target", role: api.Operator,
		limited: ownerOf("target/{target}"),
		detail:  "Every node uses the forced status instead of the probe results, until the override is removed or expires.",
	}, func(in *patchTargetInput) ordered[api.Change] {
		b := in.Body
		return r.set(setting{object: "target/" + in.Target, property: "verdict", value: b.Verdict, lease: b.For}, b.Reason, b.Bypass)
	})
	r.addFreeze()
}

// setLocation disables or enables a location for one profile or, if that is empty, for all.
func (r *routes) setLocation(profile, id string, b api.LocationPatch) ordered[api.Change] {
	s := setting{
		object: "location/" + id, property: "disableGateway", shed: "shed", value: oneOf(b.DisableGateway, "true", "false"),
		off: "true", lease: b.For, share: b.Share, over: b.Over,
	}
	s.gradual = orNone(s.value) == "false" && b.Share != "" || b.Over != ""
	if profile != "" {
		s.object, s.property, s.shed = "profileLocation/"+profile+"/"+id, "disableLocation", "shedLocation"
	}
	return r.set(s, b.Reason, b.Bypass)
}

func (r *routes) addFreeze() {
	add(r, spec{
		method: http.MethodGet, path: "/v1/freeze", id: "getFreeze", summary: "Show whether automatic failover is paused",
		limited: allowed,
	}, func(ctx context.Context, _ *struct{}) (api.Freeze, error) { return r.sources.Switches.ReadFreeze(ctx) })
	order(r, spec{
		method: http.MethodPost, path: "/v1/freeze", id: "freeze", summary: "Pause automatic failover", role: api.Operator,
	}, func(in *orderOf[api.FreezeOrder]) ordered[api.Change] {
		return r.set(setting{object: "service", property: "frozen", value: new("true"), lease: in.Body.For, longest: longestFreeze}, in.Body.Reason, nil)
	})
	order(r, spec{
		method: http.MethodDelete, path: "/v1/freeze", id: "thaw", summary: "Resume automatic failover", role: api.Operator,
	}, func(in *bodilessInput) ordered[api.Change] {
		return r.set(setting{object: "service", property: "frozen"}, in.Reason, in.Bypass)
	})
}

// setting is a request to override one property of an object.
type setting struct {
	object, property string
	value            *string       // nil clears the override
	off              string        // the value that disables the object, if it can be disabled for a share of its clients
	shed             string        // the property that holds that share
	lease, share     string        // as given in the request
	gradual          bool          // a location is enabled for share, which may grow
	over             string        // as given in the request
	longest          time.Duration // maximum lease; 0 means no limit
	closeConnections bool          // also close the open connections of a backend that is being disabled
	page             string        // the page of a service that is put into maintenance
}

// set applies a setting.
func (r *routes) set(s setting, reason string, bypass []string) ordered[api.Change] {
	return ordered[api.Change]{s.object, reason, bypass, func(ctx context.Context, t api.ChangeOptions) (api.Change, error) {
		convert := s.switches
		if s.gradual {
			convert = s.gradualSwitches
		}
		all, err := convert()
		if err != nil {
			return api.Change{}, err
		}
		return r.sources.Switches.Switch(ctx, all, t)
	}}
}

// switches converts a setting to switches. If only a share of the clients is moved, the
// object stays enabled. Any value other than off also clears the share.
func (s *setting) switches() ([]api.Switch, error) {
	out := api.Switch{
		Object: s.object, Property: s.property, Text: orNone(s.value), Reset: s.value == nil,
		CloseConnections: s.closeConnections, Page: s.page,
	}
	if s.closeConnections && out.Text != "Disabled" {
		return nil, api.Errorf(api.Invalid, "closeConnections: is allowed only when disabled is true")
	}
	back := s.off != "" && out.Text != s.off
	if s.share != "" {
		if back {
			return nil, api.Errorf(api.Invalid, "share %q: is allowed only when %s is %s", s.share, s.property, s.off)
		}
		parts, err := api.ParseShare(s.share)
		if err != nil {
			return nil, api.Errorf(api.Invalid, "%v", err)
		}
		out.Property, out.Text = s.shed, strconv.Itoa(parts)
	}
	var err error
	if out.For, err = parseLease(s.lease); err != nil {
		return nil, err
	}
	switch {
	case s.longest > 0 && out.For > s.longest:
		return nil, api.Errorf(api.Invalid, "for %q: must be at most %v", s.lease, s.longest)
	case back && out.For > 0:
		return nil, api.Errorf(api.Invalid, "for %q: is not allowed when enabling; set the duration when you disable", s.lease)
	case out.Reset && out.For > 0:
		return nil, api.Errorf(api.Invalid, "for %q: is not allowed when removing an override", s.lease)
	case back:
		return []api.Switch{out, {Object: s.object, Property: s.shed, Reset: true}}, nil
	}
	return []api.Switch{out}, nil
}

// gradualSwitches enables a location for a share of its clients. The share comes first, so that
// the location is never enabled without it.
func (s *setting) gradualSwitches() ([]api.Switch, error) {
	switch {
	case s.value == nil || *s.value == s.off:
		return nil, api.Errorf(api.Invalid, "over %q: is allowed only when disableGateway is false", s.over)
	case s.lease != "":
		return nil, api.Errorf(api.Invalid, "for %q: is not allowed when enabling; set the duration when you disable", s.lease)
	}
	shed := api.Switch{Object: s.object, Property: s.shed, Gradual: true}
	if s.share != "" {
		parts, err := api.ParseShare(s.share)
		if err != nil {
			return nil, api.Errorf(api.Invalid, "%v", err)
		}
		shed.Text = strconv.Itoa(api.Shares - parts)
	}
	if s.over != "" {
		var err error
		if shed.Over, err = api.ParseDuration(s.over); err != nil || shed.Over < time.Second || shed.Over > longestRamp {
			return nil, api.Errorf(api.Invalid, "over %q: must be a duration between 1s and %.0fh, such as 10m", s.over, longestRamp.Hours())
		}
	}
	return []api.Switch{shed, {Object: s.object, Property: s.property, Text: *s.value}}, nil
}

// parseLease parses the duration of an override. It returns 0 for "".
func parseLease(text string) (time.Duration, error) {
	if text == "" {
		return 0, nil
	}
	d, err := api.ParseDuration(text)
	if err != nil {
		return 0, api.Errorf(api.Invalid, "for: %v", err)
	}
	return d, nil
}

// oneOf returns the text for a choice; nil if there is none.
func oneOf(choice *bool, yes, no string) *string {
	switch {
	case choice == nil:
		return nil
	case *choice:
		return &yes
	}
	return &no
}

// orNone returns *p, or the zero value if p is nil.
func orNone[T any](p *T) (out T) {
	if p != nil {
		out = *p
	}
	return out
}
