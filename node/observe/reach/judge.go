package reach

import (
	"net/netip"
	"slices"

	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// failuresToReport is the number of consecutive queries that a name server must miss.
const failuresToReport = 3

// server is one address of a name server, with the results of this node's queries.
type server struct {
	name dnswire.Name
	addr netip.AddrPort
	zone dnswire.Name
	// location is that of the nodes that have the address. It is empty if no node has registered it,
	// which is possible behind NAT.
	location routing.LocationName

	answering bool // it answered the last query
	answered  bool // it has answered before; without a location, only a reply from this cluster's plan is counted
	failures  int  // consecutive queries without a reply
}

// witness lists the name servers that answered another node's last queries.
type witness struct {
	location routing.LocationName
	reaches  []netip.Addr
}

// blocked reports whether s does not answer, for a reason that is unlikely to be this node's own
// network. all holds the servers outside this node's location. Nothing is reported if no queries
// between locations have ever got through.
func blocked(s *server, all []*server, witnesses []witness) bool {
	reachedFromOutside := func(w witness) bool {
		return w.location != s.location && slices.Contains(w.reaches, s.addr.Addr())
	}
	switch {
	case s.failures < failuresToReport, slices.ContainsFunc(witnesses, reachedFromOutside):
		return false
	case s.answered:
		return true
	case s.location == "": // it may not be a node, or be this one behind NAT
		return false
	}
	locationAnswers := false
	for _, o := range all {
		if !o.answering || o.location == "" {
			continue
		}
		if o.addr.Addr().Is4() == s.addr.Addr().Is4() {
			return true
		}
		locationAnswers = locationAnswers || o.location == s.location
	}
	// With two locations, the only evidence is that queries get through in the other direction. If
	// the location answers in the other address family, this node probably lacks that of s.
	return !locationAnswers && slices.ContainsFunc(witnesses, func(w witness) bool {
		return slices.ContainsFunc(w.reaches, func(a netip.Addr) bool { return a.Is4() == s.addr.Addr().Is4() })
	})
}
