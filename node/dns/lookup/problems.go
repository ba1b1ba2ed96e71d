package lookup

import (
	"fmt"
	"maps"
	"slices"

	"meridian/admin/api"
	"meridian/internal/network/resolver"
	"meridian/node/current"
)

// Problems reports names that do not resolve, flattened names that are geo-steered, and
// a resolver that appears to be broken.
func (n *Names) Problems(l *current.Live) []api.Problem {
	return slices.Concat(n.missingNames(l), n.borrowedNames(l), n.steeredNames(l), n.resolverProblems())
}

// AddressProblems reports flattened names that have no known address, or whose
// addresses are stale.
func AddressProblems(l *current.Live) []api.Problem {
	var out []api.Problem
	for _, name := range l.Generation.FlattenedNames() {
		p := api.Problem{Severity: "warning", Subject: "name/" + string(name)}
		switch a := l.Addresses[name]; {
		case len(a.Addrs) == 0:
			p.Code, p.Text = "address_unknown", fmt.Sprintf("no address is known for %s%s, so endpoints with this target are left out of DNS answers; check the name and this node's resolver", name, lookupFailure(a.Err))
		case a.Stale:
			p.Code, p.Text = "address_stale", fmt.Sprintf("cannot look up %s%s, so its last known addresses are used; check the name and this node's resolver", name, lookupFailure(a.Err))
		default:
			continue
		}
		out = append(out, p)
	}
	return out
}

// borrowedNames reports flattened names that only other nodes can resolve.
func (n *Names) borrowedNames(l *current.Live) []api.Problem {
	var out []api.Problem
	for _, name := range l.FlattenedNames() {
		if err := n.resolver.Borrowing(name); err != nil {
			out = append(out, api.Problem{
				Severity: "warning", Code: "address_borrowed", Subject: "name/" + string(name),
				Text: fmt.Sprintf("cannot look up %s%s, so the addresses that another node has found are used; "+
					"check this node's resolver", name, lookupFailure(err)),
			})
		}
	}
	return out
}

// lookupFailure returns the reason why a lookup failed, in parentheses, or "" if the
// reason is unknown.
func lookupFailure(err error) string {
	if kind := resolver.KindOf(err); kind != 0 {
		return " (" + kind.Error() + ")"
	}
	return ""
}

// missingNames reports names that do not resolve but are still returned in answers,
// because their endpoints are not probed.
func (n *Names) missingNames(l *current.Live) []api.Problem {
	var out []api.Problem
	for _, name := range slices.Sorted(maps.Keys(l.Index.Unprobed)) {
		a, _ := n.resolver.Cached(name)
		if kind := resolver.KindOf(a.Err); len(a.Addrs) == 0 && kind.Definite() {
			profile, i := l.Structure.Endpoint(l.Index.Unprobed[name])
			p := &l.Snapshot.Plan().Profiles[profile]
			out = append(out, api.Problem{
				Severity: "warning", Code: "name_missing", Subject: "name/" + string(name),
				Text: fmt.Sprintf("endpoint %s/%s points to %s, which does not resolve (%s); it is still returned to clients because it is not probed, so fix its target or disable it",
					p.Name, p.Endpoints[i].Name, name, kind.Error()),
			})
		}
	}
	return out
}

// resolverProblems reports a resolver that returns negative answers for so many names
// that they are not trusted.
func (n *Names) resolverProblems() []api.Problem {
	names, example := n.resolver.Doubtful()
	if names == 0 {
		return nil
	}
	return []api.Problem{{
		Severity: "warning", Code: "resolver_doubtful", Subject: "resolver",
		Text: fmt.Sprintf("the resolver returns negative answers for %s and appears to be broken, so the last known addresses and health status are still used; check this node's resolver (for example: %v)", api.Counted(names, "name"), example),
	}}
}
