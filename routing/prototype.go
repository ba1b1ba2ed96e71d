package routing

import "encoding/binary"

// Many profiles in a plan differ only in their name. Build compiles the first of them, called the
// prototype, and copies the result to the others. Publish also shares their computed state, as long
// as they have the same health and overrides.

// prototypeKey returns a key that is equal for profiles that differ only in name and hash seed. ok
// is false if the profile cannot share its answers, because an endpoint is an address or a host
// name, or has OwnHealth.
func prototypeKey(p *Profile) (key string, ok bool) {
	b := append(make([]byte, 0, 64*(1+len(p.Endpoints))), byte(p.Method), boolByte(p.Strict), boolByte(p.Residency),
		boolByte(p.NoMatchNoData), boolByte(p.PartialFamilies), boolByte(p.SameEndpoint), boolByte(p.Flatten), boolByte(p.ByCapacity))
	b = append(b, byte(p.Steering), boolByte(p.SteerToStandby), boolByte(p.SingleActive))
	b = appendNumbers(b, int(p.TTL), p.MaxReturn, len(p.Endpoints))
	for i := range p.Endpoints {
		e := &p.Endpoints[i]
		if e.Target.Kind == TargetAddress || e.Target.Kind == TargetName || e.OwnHealth {
			return "", false
		}
		b = append(b, byte(e.Target.Kind), boolByte(e.Target.ByHost), byte(e.Serve), boolByte(e.Bound))
		b = appendText(b, string(e.Name), string(e.Target.Location), e.Target.Node, string(e.Target.Profile), string(e.Location))
		b = appendNumbers(b, e.Weight, e.Unit, e.Priority, e.MinChild, e.MinChildIPv4, e.MinChildIPv6, len(e.Geo), len(e.Subnets))
		for _, code := range e.Geo {
			b = appendText(b, string(code))
		}
		for _, r := range e.Subnets {
			b = appendText(b, string(r.First.AsSlice()), string(r.Last.AsSlice()))
		}
	}
	return string(b), true
}

func boolByte(on bool) byte {
	if on {
		return 1
	}
	return 0
}

func appendNumbers(b []byte, numbers ...int) []byte {
	for _, n := range numbers {
		b = binary.AppendVarint(b, int64(n))
	}
	return b
}

func appendText(b []byte, texts ...string) []byte {
	for _, t := range texts {
		b = append(binary.AppendUvarint(b, uint64(len(t))), t...)
	}
	return b
}

// copyFrom copies the compiled fields from prototype, which is a profile with the same settings. n
// keeps its own name, IDs and hash seed.
func (n *profileNode) copyFrom(prototype *profileNode) {
	own := *n
	*n = *prototype
	n.Name, n.Reroll, n.id, n.first, n.seed = own.Name, own.Reroll, own.id, own.first, own.seed
}
