package lookup

import (
	"maps"
	"slices"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
	"meridian/node/state/snapshot"
)

// Problems reports names that do not resolve, flattened names that are geo-steered, and
// a resolver that appears to be broken.
func (n *Names) Problems(l *snapshot.Live) []api.Problem {
	return slices.Concat(n.missingNames(l), n.borrowedNames(l), n.steeredNames(l), n.resolverProblems())
}

// AddressProblems reports flattened names that have no known address, or whose
// addresses are stale.
func AddressProblems(l *snapshot.Live) []api.Problem {
	var out []api.Problem
	for _, name := range l.Generation.FlattenedNames() {
		const advice = "check the name and this node's resolver"
		switch a, subject := l.Addresses[name], "name/"+string(name); {
		case len(a.Addrs) == 0:
			out = append(out, api.NewProblem(catalogue.AddressUnknown, subject,
				"no address is known for %s%s, so endpoints with this target are left out of DNS answers; %s",
				name, lookupFailure(a.Err), advice))
		case a.Stale:
			out = append(out, api.NewProblem(catalogue.AddressStale, subject,
				"cannot look up %s%s, so its last known addresses are used; %s", name, lookupFailure(a.Err), advice))
		}
	}
	return out
}

// borrowedNames reports flattened names that only other nodes can resolve.
func (n *Names) borrowedNames(l *snapshot.Live) []api.Problem {
	var out []api.Problem
	for _, name := range l.FlattenedNames() {
		if err := n.resolver.Borrowing(name); err != nil {
			out = append(out, api.NewProblem(catalogue.AddressBorrowed, "name/"+string(name),
				"cannot look up %s%s, so the addresses that another node has found are used; "+
					"check this node's resolver", name, lookupFailure(err)))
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
func (n *Names) missingNames(l *snapshot.Live) []api.Problem {
	var out []api.Problem
	for _, name := range slices.Sorted(maps.Keys(l.Index.Unprobed)) {
		a, _ := n.resolver.Cached(name)
		if kind := resolver.KindOf(a.Err); len(a.Addrs) == 0 && kind.Definite() {
			profile, i := l.Structure.Endpoint(l.Index.Unprobed[name])
			p := &l.Snapshot.Plan().Profiles[profile]
			out = append(out, api.NewProblem(catalogue.NameMissing, "name/"+string(name),
				"endpoint %s/%s points to %s, which does not resolve (%s); it is still returned to clients because it is not probed, so fix its target or disable it",
				p.Name, p.Endpoints[i].Name, name, kind.Error()))
		}
	}
	return out
}

// resolverProblems reports a resolver that returns negative answers for so many names
// that they are not trusted, or that fails for names which are not known to be at fault.
func (n *Names) resolverProblems() []api.Problem {
	var confirmed []dnswire.Name
	var failing []api.Problem
	failures := n.failures.Load().byName
	for _, name := range slices.Sorted(maps.Keys(failures)) {
		if f := failures[name]; f.confirmed {
			confirmed = append(confirmed, name)
		} else if f.doubted && failing == nil {
			failing = append(failing, api.NewProblem(catalogue.ResolverDoubtful, "resolver",
				"this node cannot resolve some endpoints, so it probes their last known addresses; "+
					"check its resolver (for example: %v)", f.err))
		}
	}
	names, example := n.resolver.Doubtful(confirmed...)
	if names == 0 {
		return failing
	}
	return []api.Problem{api.NewProblem(catalogue.ResolverDoubtful, "resolver",
		"the resolver returns negative answers for %s and appears to be broken, so the last known addresses and health status are still used; check this node's resolver (for example: %v)", api.Counted(names, "name"), example)}
}
