package snapshot

import (
	"fmt"
	"math"
	"net/netip"
	"slices"

	"meridian/dnsserver"
	"meridian/internal/network/dnswire"
	"meridian/routing"
	"meridian/routing/geo"
)

// OwnAnswer is the answer for a name in one of the plan's zones. It holds either
// addresses or a CNAME target.
type OwnAnswer struct {
	Addresses []netip.Addr
	Alias     dnswire.Name
	Err       error
}

// InOwnZone reports whether a name is in one of the plan's zones.
func (l *Live) InOwnZone(name dnswire.Name) bool {
	for i := range l.Service.Zones {
		if name.IsSubdomainOf(l.Service.Zones[i].Origin) {
			return true
		}
	}
	return false
}

// AnswerOwn resolves a name in one of the plan's zones for both address families, as a
// resolver in the client's network would.
func (l *Live) AnswerOwn(name dnswire.Name, client netip.Prefix) (out OwnAnswer) {
	for _, rrtype := range []uint16{dnswire.TypeA, dnswire.TypeAAAA} {
		reply, err := l.View.Ask(dnsserver.Question{Name: name, Type: rrtype, Client: client, Resolver: client.Addr(), Draw: l.Number})
		if err != nil {
			return OwnAnswer{Err: fmt.Errorf("resolving %s: %w", name, err)}
		}
		for _, r := range reply.Answers {
			switch r.Type {
			case "A", "AAAA":
				if a, err := netip.ParseAddr(r.Data); err == nil {
					out.Addresses = append(out.Addresses, a)
				}
			case "CNAME":
				out.Alias, _ = dnswire.ParseName(r.Data) // a name from the plan's own zone always parses
			}
		}
	}
	if len(out.Addresses) > 0 {
		out.Alias = ""
	}
	return out
}

// NearestClass returns the class of clients that best represents a client at a
// location. found is false if the location is not the first choice of any class.
func (l *Live) NearestClass(table *routing.ClientTable, here routing.LocationID) (class routing.ClassID, found bool) {
	var best likeness
	for i := range table.Classes() {
		id := routing.ClassID(i) //nolint:gosec // the table has as many
		info := table.Info(id)
		if !nearest(&info, here) {
			continue
		}
		if like := l.like(&info, here); !found || like.better(best) {
			best, class, found = like, id, true
		}
	}
	return class, found
}

// nearest reports whether here is the nearest location to a class of clients.
func nearest(info *routing.ClassInfo, here routing.LocationID) bool {
	for near := range info.Groups() {
		return slices.Contains(near, here)
	}
	return false
}

// likeness measures how well a class of clients represents a location.
type likeness struct {
	same int     // number of locations that both rank in the same order, starting with the nearest
	away float64 // kilometres between the class's country and the location
}

func (a likeness) better(b likeness) bool {
	if a.same != b.same {
		return a.same > b.same
	}
	return a.away < b.away
}

func (l *Live) like(info *routing.ClassInfo, here routing.LocationID) likeness {
	out := likeness{away: math.Inf(1)}
	at, known := l.PlaceOf(l.Service.Plan.Locations[here].Name)
	if !known {
		return out
	}
	farthest := 0.0
	for near := range info.Groups() {
		away := l.awayFrom(at, near[0])
		for _, id := range near {
			away = min(away, l.awayFrom(at, id))
		}
		if away < farthest {
			break
		}
		farthest, out.same = away, out.same+len(near)
	}
	if country, ok := geo.Country(info.Geo); ok {
		out.away = at.DistanceKm(country)
	}
	return out
}

func (l *Live) awayFrom(at geo.Coordinates, id routing.LocationID) float64 {
	to, known := l.PlaceOf(l.Service.Plan.Locations[id].Name)
	if !known {
		return math.Inf(1)
	}
	return at.DistanceKm(to)
}
