package configs

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"meridian/configs/yamldoc"
	"meridian/routing"
)

// The entries of services are expanded in the YAML tree before it is decoded, so the canonical document has only
// the resulting objects. These depend on nothing but the entry and the zone. They are therefore the same in the
// file of a team, and after a location has been removed.

// expandServices adds the objects of each valid entry of services to the document.
func (b *Bundle) expandServices() {
	r, all := b.r, yamldoc.Top("services")
	if r.Src.Data == nil { // its parts are shared with other bundles, and must not be changed
		r.Fail(all, "cannot be used in a stored plan")
		return
	}
	var doc ServiceDocument
	invalid := yamldoc.NewReport(r.Src) // decoding the expanded document reports these problems
	yamldoc.Decode(r.Root, &doc, invalid, nil)
	overlays := b.entriesByFile(doc.Zone)
	for i, s := range doc.Services {
		at := all.Item(i)
		if !invalid.HasErrorWithin(at) && len(s.Backends) == 0 {
			r.Fail(at.Key("backends"), "must list at least one backend")
		}
		if invalid.HasErrorWithin(at) || len(s.Backends) == 0 {
			continue
		}
		for list, objects := range s.expand(doc.Zone, at) {
			b.addGenerated(list, r.Derive(at, objects), overlays, doc.Zone)
		}
	}
}

// fileEntry identifies an entry of a top-level list in one file.
type fileEntry struct {
	file *yamldoc.Source
	key  string
}

func fileEntryOf(zone, list string, v *yamldoc.Value) fileEntry {
	return fileEntry{v.Pos.File, EntryKey(zone, list, cmp.Or(v.Lookup("name"), &yamldoc.Value{}).Text)}
}

// EntryKey returns the same text for all spellings of the name of an entry in a top-level list.
func EntryKey(zone, list, name string) string {
	if list == "profiles" {
		return list + "/" + string(CanonicalProfileName(zone, name))
	}
	return list + "/" + lower(strings.TrimSuffix(name, "."))
}

func (b *Bundle) entriesByFile(zone string) map[fileEntry]*yamldoc.Value {
	out := map[fileEntry]*yamldoc.Value{}
	for _, list := range yamldoc.IncludableLists() {
		for _, v := range b.r.Root.Entries(list) {
			out[fileEntryOf(zone, list, v)] = v
		}
	}
	return out
}

// addGenerated appends objects to a list, or completes the entries of the same name and file with them.
func (b *Bundle) addGenerated(list string, objects *yamldoc.Value, overlays map[fileEntry]*yamldoc.Value, zone string) {
	for _, v := range objects.Items {
		if b.r.Root.Lookup(list) == nil {
			b.r.Root.Set(list, &yamldoc.Value{Shape: yamldoc.List, Pos: v.Pos})
		}
		if key := fileEntryOf(zone, list, v); overlays[key] != nil {
			overlays[key].Fill(v)
			delete(overlays, key) // a second service of this name is a duplicate
		} else if entries := b.r.Root.Lookup(list); entries.Shape == yamldoc.List {
			entries.Items = append(entries.Items, v)
		}
	}
}

// PoolName returns the name of a service's pool and API.
func PoolName(service string) string {
	return strings.NewReplacer("*", "any", "@", "apex", ".", "-").Replace(strings.TrimSuffix(service, "."))
}

// expand returns the objects of the service at a path, by their list.
func (s *ShortServiceDocument) expand(zone string, at *yamldoc.Path) map[string][]any {
	name, pool := yamldoc.From(at.Key("name"), s.Name), yamldoc.From(at.Key("name"), PoolName(s.Name))
	host := s.Name
	if !strings.HasSuffix(host, ".") {
		host = strings.TrimPrefix(host+"."+zone, "@.")
	}
	hosts := []any{yamldoc.From(at.Key("name"), lower(strings.TrimSuffix(host, ".")))}
	var hostnames []any
	for i, text := range s.Hostnames {
		own := yamldoc.From(at.Key("hostnames").Item(i), strings.TrimSuffix(text, "."))
		hosts, hostnames = append(hosts, own), append(hostnames, object{"name": own, "dns": "cname", "profile": name})
	}
	method := yamldoc.From(at.Key("trafficRoutingMethod"), cmp.Or(s.TrafficRoutingMethod, "Performance"))
	endpoints, backends, settings := s.expandBackends(at)
	return map[string][]any{
		"profiles":  {object{"name": name, "trafficRoutingMethod": method, "endpoints": endpoints}},
		"hostnames": hostnames,
		"backends":  append(backends, object{"name": pool, "type": "Pool", "pool": settings}),
		"apis":      {object{"name": pool, "hosts": hosts, "path": "/", "backend": pool}},
	}
}

// expandBackends returns an endpoint for each region, the backends, and the settings of their pool.
func (s *ShortServiceDocument) expandBackends(service *yamldoc.Path) (endpoints, backends []any, pool object) {
	probe := object{}
	for key, text := range map[string]string{"Path": s.HealthPath, "Protocol": s.HealthProtocol} {
		if text != "" {
			probe[lower(key)] = yamldoc.From(service.Key("health"+key), text)
		}
	}
	var members []any
	pool, counts := object{"healthOf": "location"}, map[routing.LocationName]int{}
	for i, d := range s.Backends {
		at, id := service.Key("backends").Item(i), routing.ParseLocationName(d.Region)
		region := yamldoc.From(at.Key("region"), d.Region)
		if counts[id]++; counts[id] == 1 {
			endpoints = append(endpoints, yamldoc.From(at.Key("region"), object{"name": string(id), "location": region}))
		}
		name := fmt.Sprintf("%s-service%d", PoolName(s.Name), len(backends)+1)
		backend := object{"url": yamldoc.From(at.Key("url"), d.URL), "probe": probe}
		if !s.isShared(d) {
			name = fmt.Sprintf("%s-%s-backend%d", PoolName(s.Name), id, counts[id])
			backend["region"], pool["prefer"] = region, "region"
		} else if slices.ContainsFunc(s.Backends[:i], d.sameServer) {
			continue
		}
		if backend["name"] = yamldoc.From(service.Key("name"), name); d.Resolve != "" {
			backend["resolve"] = yamldoc.From(at.Key("resolve"), d.Resolve)
		}
		backends, members = append(backends, yamldoc.From(at, backend)), append(members, yamldoc.From(at, object{"id": name}))
	}
	pool["services"] = members
	return endpoints, backends, pool
}

func (d ShortBackendDocument) sameServer(other ShortBackendDocument) bool {
	return d.URL == other.URL && d.Resolve == other.Resolve
}

// isShared reports whether d is a Kubernetes Service that each of several regions lists. It becomes one
// backend without a region, because each gateway finds the Service in its own cluster.
func (s *ShortServiceDocument) isShared(d ShortBackendDocument) bool {
	all, listing := map[routing.LocationName]bool{}, map[routing.LocationName]bool{}
	for _, other := range s.Backends {
		id := routing.ParseLocationName(other.Region)
		if all[id] = true; d.sameServer(other) {
			listing[id] = true
		}
	}
	return d.Resolve == "kubernetes" && len(all) > 1 && len(listing) == len(all)
}

// ExpandService returns the objects of an entry of services in canonical form, by their list.
func ExpandService(zone string, entry any) (map[string][]map[string]any, error) {
	data, err := json.Marshal(object{"services": []any{entry}})
	if err != nil {
		return nil, err
	}
	b, err := NewSource(zone, bundleName, data, nil) // an entry refers to no files
	if err == nil {
		err = b.Err()
	}
	if err != nil {
		return nil, err
	}
	root, err := decodeObject(b.Document)
	out := map[string][]object{}
	for _, list := range yamldoc.IncludableLists() {
		out[list] = entriesOf(root, list)
	}
	return out, err
}
