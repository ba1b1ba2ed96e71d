package scope

import (
	"fmt"
	"slices"
	"sync"
)

// checkTraffic checks a change against the policies that run on the requests it affects.
// objects includes all APIs and all modified objects.
// A backend does not belong to an API that selects it only by a computed ID. If such an API uses a credential
// that a team does not own, that team cannot add or change any backend.
func (c change) checkTraffic(objects []object) error {
	if !slices.ContainsFunc(objects, c.reroutes) {
		return nil
	}
	changedBackends := sync.OnceValue(func() []object {
		return c.objectsWith(func(o object) bool {
			return o.kind == backend && c.after.has(o) && slices.ContainsFunc(c.after.requestPath(o), c.reroutes)
		})
	})
	for _, a := range objects {
		if a.kind != api || !c.after.has(a) {
			continue
		}
		path := c.after.requestPath(a)
		if slices.Contains(c.after.uses[a], computed.named(string(backend))) && len(changedBackends()) > 0 { // it could choose any
			path = append(path, c.after.requestPath(changedBackends()[0])...)
		}
		i := slices.IndexFunc(path, c.reroutes)
		if i < 0 {
			continue
		}
		if err := c.checkCredentials(a); err != nil {
			return fmt.Errorf("%s can receive the requests of %s, which %w", path[i], a, err)
		}
		if c.modifies(a) && c.canBypassGlobalPolicy(a, path) {
			return fmt.Errorf("%s has policies that could bypass the global policy on the way to a shared backend; give it a backend of its own, or use an unrestricted token", a)
		}
	}
	return nil
}

// requestPath lists an API or a backend, and the pools, backends, addresses and profiles that decide where
// its requests go.
func (x *Index) requestPath(a object) []object {
	path, seen := []object{a}, map[object]bool{}
	for i := 0; i < len(path); i++ {
		for _, o := range slices.Concat(x.uses[path[i]], x.resolvers[path[i]]) {
			if !seen[o] && slices.Contains([]kind{backend, address, profile, product}, o.kind) {
				path, seen[o] = append(path, o), true
			}
		}
	}
	return path
}

// reroutes reports whether the change to an object could send requests elsewhere.
func (c change) reroutes(o object) bool {
	if modified := c.modifies(o); !modified || o.kind != profile {
		return modified
	}
	return slices.ContainsFunc(c.addedDestinations(o), func(d destination) bool { return d.purpose != forEndpointProbes }) ||
		slices.ContainsFunc(c.after.resolvers[o], func(p object) bool { return !slices.Contains(c.before.resolvers[o], p) })
}

// checkCredentials rejects the policies that a team could exploit from a backend: those that
// use shared credentials or follow redirects.
func (c change) checkCredentials(from object) (err error) {
	for _, to := range c.after.uses[from] {
		switch {
		case slices.Contains([]kind{secret, certificate, identity, exposed, redirect}, to.kind):
			err = c.checkUse(to, true)
		case from.kind != namedValue && slices.Contains([]kind{fragment, product, namedValue}, to.kind):
			err = c.checkCredentials(to)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// canBypassGlobalPolicy reports whether an API could reach a shared backend without the checks
// of the global policy. Requiring <base /> is not enough, because on-error can send a copy of
// a rejected request.
func (c change) canBypassGlobalPolicy(a object, path []object) bool {
	isShared := func(o object) bool { return (o.kind == backend || o.kind == address) && !c.after.owns(c.profiles, o) }
	return !c.after.service.Policies.Plain() && slices.ContainsFunc(path, isShared) &&
		slices.ContainsFunc(c.after.uses[a], func(o object) bool { return o.kind == file })
}
