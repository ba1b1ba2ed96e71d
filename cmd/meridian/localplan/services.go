package localplan

import (
	"maps"
	"math"
	"reflect"
	"regexp"
	"slices"

	"meridian/cmd/meridian/yamledit"
	"meridian/configs"
)

// An entry of services is changed if that leaves less to write in other lists. It is replaced by the long form if
// it would still generate an object or a key that is not wanted, because no other entry can remove those.

// updateServices changes and deletes the services of a document.
func (r *rewrite) updateServices(d *document) {
	var kept []any
	for _, value := range asList(d.values["services"]) {
		entry, fits := asObject(value), true
		objects := r.expand(entry)
		keys := slices.Sorted(maps.Keys(objects))
		if slices.ContainsFunc(keys, func(key string) bool { return !reflect.DeepEqual(r.have.entries[key], r.want.entries[key]) }) {
			entry, fits = r.fit(entry, objects)
			objects = r.expand(entry)
		}
		if d.keys = append(d.keys, keys...); fits {
			kept = append(kept, entry)
			r.generate(d, objects)
		}
	}
	d.setList("services", kept)
}

// addServices writes new profiles as services if the other objects of those are new as well.
func (r *rewrite) addServices(d *document) {
	for _, p := range r.want.bundle.Decoded().Profiles {
		if !r.unplaced[r.key("profiles", p.Name)] || !r.unplaced[r.key("apis", configs.PoolName(p.Name))] {
			continue
		}
		if entry, fits := r.fit(object{"name": p.Name}, nil); fits {
			d.values["services"] = append(asList(d.values["services"]), entry)
			r.generate(d, r.expand(entry))
		}
	}
}

// generate records that a service of a document stands for objects.
func (r *rewrite) generate(d *document, objects map[string]object) {
	for key, value := range objects {
		d.generated[key], d.keys, r.unplaced[key] = value, append(d.keys, key), false
	}
}

// expand returns the objects of a service by their keys. It returns none if the entry is invalid.
func (r *rewrite) expand(entry object) map[string]object {
	lists, _ := configs.ExpandService(r.zone, entry)
	out := map[string]object{}
	for list, objects := range lists {
		for _, o := range objects {
			out[r.key(list, o["name"])] = withRegion(o)
		}
	}
	return out
}

// fit returns the best version of a service that has generated the objects own, and whether it can be used.
func (r *rewrite) fit(entry object, own map[string]object) (object, bool) {
	best := r.cost(entry, own)
	for _, p := range r.proposals(asText(entry["name"])) {
		next := maps.Clone(entry)
		if next[p.key] = p.value; p.value == nil {
			delete(next, p.key)
		}
		if reflect.DeepEqual(next, entry) {
			continue
		}
		if cost := r.cost(next, own); cost < best {
			entry, best = next, cost
		}
	}
	return entry, best < misfit/2
}

// misfit is the cost of a generated object that cannot be made equal to the wanted one.
const misfit = 1 << 24

// cost is lower the more text a service saves in the other lists.
func (r *rewrite) cost(entry object, own map[string]object) (cost int) {
	objects := r.expand(entry)
	if len(objects) == 0 {
		return math.MaxInt
	}
	for key, generated := range objects {
		want := r.want.entries[key]
		if own[key] == nil && !r.unplaced[key] || !hasKeysOf(want, generated) {
			cost += misfit
		} else {
			cost += len(yamledit.Flow(overlay(want, generated, nil))) - len(yamledit.Flow(want))
		}
	}
	return cost
}

// proposal is a possible value for a key of a service. A nil value removes the key.
type proposal struct {
	key   string
	value any
}

// proposals derives the keys of a service from the wanted objects.
func (r *rewrite) proposals(name string) []proposal {
	wanted := func(list string, name any) object { return r.want.entries[r.key(list, name)] }
	profile, pool := wanted("profiles", name), configs.PoolName(name)
	var backends, hostnames []any
	var probe object
	generatedName := regexp.MustCompile(`-(backend|service)\d+$`)
	for _, member := range asList(asObject(wanted("backends", pool)["pool"])["services"]) {
		if b := wanted("backends", asObject(member)["id"]); generatedName.MatchString(asText(b["name"])) {
			backends, probe = append(backends, shortBackends(b, profile)...), asObject(b["probe"])
		}
	}
	for _, host := range asList(wanted("apis", pool)["hosts"]) {
		if wanted("hostnames", host) != nil {
			hostnames = append(hostnames, host)
		}
	}
	return []proposal{
		{"backends", backends},
		{"hostnames", nil},
		{"hostnames", hostnames},
		{"healthPath", nil},
		{"healthPath", probe["path"]},
		{"healthProtocol", nil},
		{"healthProtocol", probe["protocol"]},
		{"trafficRoutingMethod", profile["trafficRoutingMethod"]},
	}
}

// shortBackends returns the entries that stand for a backend. One without a region is listed for each endpoint.
func shortBackends(backend, profile object) (out []any) {
	regions := []any{object{"location": backend["region"]}}
	if backend["region"] == nil {
		regions = asList(profile["endpoints"])
	}
	for _, r := range regions {
		entry := object{"region": asObject(r)["location"], "url": backend["url"]}
		if backend["resolve"] == "kubernetes" {
			entry["resolve"] = "kubernetes"
		}
		out = append(out, entry)
	}
	return out
}

// hasKeysOf reports whether want has all keys of a generated mapping, at any depth.
func hasKeysOf(want, generated object) bool {
	for key, value := range generated {
		if want[key] == nil || !hasKeysOf(asObject(want[key]), asObject(value)) {
			return false
		}
	}
	return true
}

// overlay returns the keys of want that differ from those of a generated object, or that the user has written.
func overlay(want, generated, written object) object {
	out := object{}
	for key, value := range want {
		if key != "name" && written[key] == nil && reflect.DeepEqual(value, generated[key]) {
			continue
		}
		if out[key] = value; asObject(generated[key]) != nil {
			out[key] = overlay(asObject(value), asObject(generated[key]), asObject(written[key]))
		}
	}
	return out
}
