package lookup

import (
	"fmt"
	"maps"
	"slices"

	"meridian/admin/api"
	"meridian/internal/network/resolver"
	"meridian/node/current"
)

// Doubts reports names that do not resolve, or do not resolve as they should.
func (na *Names) Doubts(l *current.Live) []api.Problem {
	return slices.Concat(na.missingNames(l), na.steeredNames(l), na.doubtfulNames())
}

// Unknown reports flattened names without a known address, and those that could
// not be looked up again in time.
func Unknown(l *current.Live) []api.Problem {
	var out []api.Problem
	for _, name := range l.Generation.FlattenedNames() {
		p := api.Problem{Severity: "warning", Subject: "name/" + string(name)}
		switch a := l.Addresses[name]; {
		case len(a.Addrs) == 0:
			p.Code, p.Text = "address_unknown", fmt.Sprintf("no address of %s is known%s: endpoints that stand for it are not answered", name, whyUnknown(a.Err))
		case a.Stale:
			p.Code, p.Text = "address_stale", fmt.Sprintf("%s cannot be looked up%s: its last known addresses stand for it", name, whyUnknown(a.Err))
		default:
			continue
		}
		out = append(out, p)
	}
	return out
}

// whyUnknown returns why a lookup failed, in brackets; empty if that is not
// known.
func whyUnknown(err error) string {
	if kind := resolver.KindOf(err); kind != 0 {
		return " (" + kind.Error() + ")"
	}
	return ""
}

// missingNames reports names that do not resolve but are answered all the same,
// because no probe takes them out of the answers.
func (na *Names) missingNames(l *current.Live) []api.Problem {
	var out []api.Problem
	for _, name := range slices.Sorted(maps.Keys(l.Index.Unprobed)) {
		a, _ := na.Resolver.Cached(name)
		if kind := resolver.KindOf(a.Err); len(a.Addrs) == 0 && kind.Definite() {
			profile, i := l.Structure.Endpoint(l.Index.Unprobed[name])
			p := &l.Snapshot.Plan().Profiles[profile]
			out = append(out, api.Problem{
				Severity: "warning", Code: "name_missing", Subject: "name/" + string(name),
				Text: fmt.Sprintf("%s/%s answers %s, of which clients get nothing (%s): it is always served, and no probe takes it out",
					p.Name, p.Endpoints[i].Name, name, kind.Error()),
			})
		}
	}
	return out
}

// doubtfulNames reports a resolver that denies so many names at once that its
// answers are not used.
func (na *Names) doubtfulNames() []api.Problem {
	names, example := na.Resolver.Doubtful()
	if names == 0 {
		return nil
	}
	return []api.Problem{{
		Severity: "warning", Code: "resolver_doubtful", Subject: "resolver",
		Text: fmt.Sprintf("%s denied, and the resolver is not believed: verdicts and known addresses are held: %v", api.Counted(names, "name is", "names are"), example),
	}}
}
