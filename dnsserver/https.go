package dnsserver

import (
	"cmp"
	"encoding/binary"
	"net/netip"
	"slices"

	"meridian/routing"
)

// Keys of service parameters (RFC 9460 §14.3.2).
const (
	keyALPN     = 1
	keyPort     = 3
	keyIPv4Hint = 4
	keyIPv6Hint = 6
)

const httpsPort = 443

func portOf(b ServiceBinding) uint16 { return cmp.Or(b.Port, httpsPort) }

// binding holds the data of an HTTPS record in parts, so that a reply can include hints
// for only the families that the profile serves.
type binding struct {
	head  []byte    // priority, target, alpn, port
	hints [2][]byte // by routing.Family; empty if there is no hint
}

// newBinding returns the HTTPS record data for an answer set. It returns nil if an
// endpoint has no TLS listener, or if the endpoints use different ports or protocols.
func newBinding(set routing.AnswerSet, c *Content) *binding {
	shared, ok := sharedBinding(set, c)
	if !ok || len(shared.ALPN) == 0 {
		return nil
	}
	var alpn []byte // character strings (RFC 9460 §7.1.1)
	for _, id := range shared.ALPN {
		alpn = append(append(alpn, byte(len(id))), id...)
	}
	b := &binding{head: []byte{0, 1, 0}} // ServiceMode, priority 1, target: the owner itself
	b.head = appendParam(b.head, keyALPN, alpn)
	if portOf(shared) != httpsPort {
		b.head = appendParam(b.head, keyPort, binary.BigEndian.AppendUint16(nil, portOf(shared)))
	}
	b.hints[routing.IPv4] = appendHints(keyIPv4Hint, set.IPv4)
	b.hints[routing.IPv6] = appendHints(keyIPv6Hint, set.IPv6)
	return b
}

// sharedBinding returns the binding that all endpoints of a set have in common.
func sharedBinding(set routing.AnswerSet, c *Content) (shared ServiceBinding, ok bool) {
	if set.Location != routing.NoLocation {
		shared, ok = c.LocationHTTPS[set.Location]
		return shared, ok
	}
	for i, e := range set.Endpoints {
		b, known := c.HTTPS[e]
		if !known || i > 0 && (portOf(b) != portOf(shared) || !slices.Equal(b.ALPN, shared.ALPN)) {
			return ServiceBinding{}, false
		}
		shared = b
	}
	return shared, len(set.Endpoints) > 0
}

func appendParam(b []byte, key uint16, value []byte) []byte {
	b = binary.BigEndian.AppendUint16(b, key)
	b = binary.BigEndian.AppendUint16(b, uint16(len(value)))
	return append(b, value...)
}

func appendHints(key uint16, addrs []netip.Addr) []byte {
	if len(addrs) == 0 {
		return nil
	}
	var list []byte
	for _, addr := range addrs {
		list = append(list, addr.AsSlice()...)
	}
	return appendParam(nil, key, list)
}

// secureProfiles returns which profiles can have an HTTPS record. The others answer
// NODATA to every client.
func (v *View) secureProfiles() []bool {
	plan := v.plan()
	if plan == nil || len(v.content.HTTPS)+len(v.content.LocationHTTPS) == 0 {
		return nil
	}
	secure := make([]bool, len(plan.Profiles))
	// A nested profile may come before or after its parent: repeat until no more
	// are found.
	for more := true; more; {
		more = false
		id := routing.EndpointID(0)
		for p := range plan.Profiles {
			for i := range plan.Profiles[p].Endpoints {
				if !secure[p] && v.secureTarget(secure, &plan.Profiles[p].Endpoints[i].Target, id) {
					secure[p], more = true, true
				}
				id++
			}
		}
	}
	for p := range v.content.NoHTTPS {
		secure[p] = false
	}
	return secure
}

func (v *View) secureTarget(secure []bool, t *routing.Target, id routing.EndpointID) bool {
	switch t.Kind {
	case routing.TargetProfile:
		child, ok := v.content.Snapshot.ProfileID(t.Profile)
		return ok && secure[child]
	case routing.TargetLocation, routing.TargetGateway:
		location, ok := v.content.Snapshot.LocationID(t.Location)
		_, bound := v.content.LocationHTTPS[location]
		return ok && bound
	case routing.TargetName, routing.TargetAddress:
	}
	_, bound := v.content.HTTPS[id]
	return bound
}
