package main

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/routing"
)

// override is an operator's setting on a resource or on a part of it. Overrides are stored
// by name outside the plan, so only removing or renaming something can end one.
type override struct {
	description string
	perProfile  bool          // it applies to one profile in one location
	endpoint    *api.Endpoint // set if it applies to an endpoint
}

func anyOverride(override) bool { return true }

// endedByDeletion selects the overrides that the primary resets with their object. The others
// still apply if Terraform replaces the object under the same name.
// The selected overrides are those of "meridian location disable LOCATION --profile PROFILE".
func endedByDeletion(o override) bool { return o.perProfile }

// endedByUpdate selects the overrides of the endpoints that a profile keeps under another name.
func endedByUpdate(profile object) func(override) bool {
	endpoints, _ := profile["endpoints"].([]any)
	return func(o override) bool {
		if o.endpoint == nil {
			return false
		}
		// The gateway profile names its endpoints after the locations if it lists none.
		renamed := len(endpoints) == 0 && o.endpoint.Location != "" && o.endpoint.Name != o.endpoint.Location
		for _, entry := range endpoints {
			e, _ := entry.(object)
			if text(e, "name") == o.endpoint.Name {
				return false
			}
			renamed = renamed || destination(text(e, "target"), text(e, "profile"), text(e, "location")) ==
				destination(o.endpoint.Target, o.endpoint.Profile, o.endpoint.Location)
		}
		return renamed
	}
}

func destination(target, profile, location string) string {
	return strings.ToLower(strings.TrimSuffix(cmp.Or(target, profile, string(routing.ParseLocationName(location))), "."))
}

// protectOverrides returns an error if a change to a resource would end an override.
func (c *cluster) protectOverrides(ctx context.Context, kind, id string, ended func(override) bool) error {
	if c.discardOverrides || kind == recordSetKind {
		return nil
	}
	all, err := c.overrides(ctx, kind, id)
	if err != nil {
		return fmt.Errorf("reading overrides: %w", err)
	}
	for _, o := range all {
		if ended(o) {
			return fmt.Errorf("this change would end an override: %s. Wait until the override is removed, or set discard_overrides = true in the provider block", o.description)
		}
	}
	return nil
}

// overrides lists the overrides of a profile or a location.
func (c *cluster) overrides(ctx context.Context, kind, id string) (out []override, err error) {
	var profile api.Profile
	if kind == profileKind {
		if _, err := c.current(ctx, kind, id, anyETag); err != nil { // a node that lacks the profile shows none of its overrides
			return nil, err
		}
		profile, err = call(ctx, c, func(ctx context.Context) (api.Profile, error) { return c.client.Profile(ctx, id) })
		if err != nil && client.KindOf(err) != api.NotFound {
			return nil, err
		}
	}
	out = overridesIn(profile.Settings, "profile "+id, override{})
	for _, e := range profile.Endpoints {
		out = append(out, overridesIn(e.Settings, "endpoint "+id+"/"+e.Name, override{endpoint: &e})...)
	}
	all, err := call(ctx, c, c.client.Locations)
	for _, l := range all.Locations {
		selected := kind == locationKind && l.ID == id
		if selected {
			out = append(out, overridesIn(l.Settings, "location "+id, override{})...)
		}
		for _, p := range l.Profiles {
			if selected || p.Profile == profile.Name {
				out = append(out, overridesIn(p.Settings, "profile "+p.Profile+" in "+l.ID, override{perProfile: true})...)
			}
		}
	}
	return out, err
}

// overridesIn returns a described copy of o for each override in the settings of an object.
func overridesIn(settings []api.Setting, name string, o override) (out []override) {
	for _, s := range settings {
		for _, layer := range s.Layers {
			o.description = fmt.Sprintf("%s of %s was set to %s by %s", s.Property, name, layer.Value, api.DescribeCaller(layer.By))
			out = append(out, o)
		}
	}
	return out
}
