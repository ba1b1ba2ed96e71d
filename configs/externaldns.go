package configs

import (
	"cmp"
	"slices"
	"strings"

	"meridian/configs/yamldoc"
)

func isExternalDNS(endpoint *yamldoc.Value) bool {
	name, status := endpoint.Lookup("name").Text, cmp.Or(endpoint.Lookup("endpointStatus"), &yamldoc.Value{}).Text
	return strings.HasPrefix(name, "external-dns.") || name == "external-dns" && status == "Disabled"
}

func hasExternalDNS(profile *yamldoc.Value) bool {
	return slices.ContainsFunc(profile.Entries("endpoints"), isExternalDNS)
}

// KeepExternalDNS returns b with the profiles of ExternalDNS that active has, and without those that it lacks.
// Problems keep their positions in the text of b.
func (b *Bundle) KeepExternalDNS(active *Bundle) (*Bundle, error) {
	all := slices.Concat(b.r.Root.Entries("profiles"), active.r.Root.Entries("profiles"))
	if b.Err() != nil || !slices.ContainsFunc(all, hasExternalDNS) {
		return b, nil //nolint:nilerr // compiling b reports its errors
	}
	data := b.r.Src.Data
	if data == nil || b.r.Root.Lookup("include") != nil {
		data = appendForYAML(nil, b.Indented())
	}
	r := yamldoc.Parse(b.r.Src.Name, data)
	if r.Root == nil {
		return nil, r.Sorted()
	}
	at := r.Place(yamldoc.Top("profiles"))
	r.Root.Set("profiles", &yamldoc.Value{Shape: yamldoc.List, Pos: at, Items: b.mergeProfiles(r.Root, active)})
	read := func(name string) ([]byte, error) { return cmp.Or(b.File(name), active.File(name)).Data, nil }
	next := &Bundle{r: r, unmarked: b.unmarked, accepted: b.accepted}
	next.excused.Store(b.excused.Load())
	next.migrated.Store(b.migrated.Load())
	return next.load(read)
}

// HashWithoutExternalDNS returns the Hash that b would have without the profiles and endpoints of ExternalDNS.
func (b *Bundle) HashWithoutExternalDNS() string {
	if own, err := b.KeepExternalDNS(&Bundle{r: &yamldoc.Report{Root: &yamldoc.Value{}}}); err == nil {
		return cmp.Or(own.Hash, b.Hash)
	}
	return b.Hash
}

func (b *Bundle) mergeProfiles(root *yamldoc.Value, active *Bundle) []*yamldoc.Value {
	nameOf := func(p *yamldoc.Value) string { return string(CanonicalProfileName(b.doc.Zone, p.Lookup("name").Text)) }
	out, listed, exists := root.Entries("profiles"), map[string]*yamldoc.Value{}, map[string]bool{}
	for _, p := range out {
		listed[nameOf(p)] = p
	}
	for _, text := range yamldoc.FindSection(active.Sections(), "profiles").Entries {
		r := yamldoc.Parse("", appendForYAML(nil, []byte(text)))
		p, src := r.Root, r.Src
		p.SetFile(src)
		src.Name, exists[nameOf(p)] = "ExternalDNS profile "+nameOf(p), hasExternalDNS(p)
		if own := listed[nameOf(p)]; own != nil && hasExternalDNS(p) {
			copyExternalDNS(own, p)
		} else if hasExternalDNS(p) {
			out = append(out, p)
		}
	}
	return slices.DeleteFunc(out, func(p *yamldoc.Value) bool {
		if !hasExternalDNS(p) || exists[nameOf(p)] {
			return false
		}
		endpoints := p.Lookup("endpoints")
		endpoints.Items = slices.DeleteFunc(endpoints.Items, isExternalDNS)
		return len(endpoints.Items) == 0
	})
}

// copyExternalDNS copies the endpoints and keys that ExternalDNS sets from one profile to another.
func copyExternalDNS(to, from *yamldoc.Value) {
	endpoints := slices.DeleteFunc(to.Entries("endpoints"), isExternalDNS)
	for i, e := range from.Entries("endpoints") {
		if isExternalDNS(e) {
			endpoints = slices.Insert(endpoints, min(i, len(endpoints)), e)
		}
	}
	from.Lookup("endpoints").Items = endpoints
	for _, name := range []string{"endpoints", "trafficRoutingMethod", "ttl", "flatten", "partialFamilies"} {
		to.Set(name, from.Lookup(name))
	}
}
