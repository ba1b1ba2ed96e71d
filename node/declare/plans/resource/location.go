package resource

import (
	"path"
	"slices"

	"meridian/admin/api"
	"meridian/configs/plandiff"
)

// LocationRemoval lists the deletions that remove a location with everything that belongs to it, later
// entries first. hosts reports whether a name server's address is in the location.
func LocationRemoval(plan plandiff.Compiled, name string, hosts func(address any) bool) ([]api.ResourceChange, error) {
	d, _ := Open(plan.Bundle) // a compiled plan is valid
	location, err := d.existing("location", name)
	if err != nil {
		return nil, err
	}
	if location.value()["primary"] == true {
		return nil, api.Errorf(api.Invalid, "%q is the primary location; make another location primary first", name)
	}
	out := []api.ResourceChange{{Action: api.ActionDelete, Kind: "location", Name: name}}
	// remove never empties a list, so that Apply refuses to leave a profile or a pool without servers.
	remove := func(kind, parent string, belongs func(object) bool) []api.Resource {
		all, _ := d.List(kind, parent)
		othersStay := slices.ContainsFunc(all, func(r api.Resource) bool { return !belongs(r.Value) })
		for _, r := range all {
			if othersStay && belongs(r.Value) {
				out = slices.Insert(out, 0, api.ResourceChange{Action: api.ActionDelete, Kind: kind, Name: r.Name})
			}
		}
		return all
	}
	names := func(o object, key string) bool { return d.isNamed(location.kind, location.value(), text(o, key)) }
	remove("nameServer", "", func(server object) bool {
		addresses, _ := server["addresses"].([]any)
		return slices.ContainsFunc(addresses, hosts)
	})
	isRemoved := func(backend object) bool { return names(backend, "azureRegion") }
	for _, pool := range remove("backend", "", isRemoved) {
		remove("poolMember", pool.Name, func(member object) bool {
			backend, _ := d.Get("backend", path.Base(text(member, "id")))
			return isRemoved(backend.Value)
		})
	}
	profiles, err := d.List("profile", "")
	for _, p := range profiles {
		remove("endpoint", p.Name, func(endpoint object) bool { return names(endpoint, "location") })
	}
	return out, err
}
