package outlier

import (
	"net/url"
	"strings"
)

// RouteOf hashes a URL. The lower half stands for its route: the path and the names of the query parameters,
// without the parts that contain digits, because those are often IDs.
func RouteOf(u *url.URL) uint64 {
	const fnvOffset, fnvPrime = 2166136261, 16777619
	route, whole := uint32(fnvOffset), uint32(fnvOffset)
	add := func(part string, isName bool) {
		next := route
		for _, c := range []byte(part) {
			next, whole = (next^uint32(c))*fnvPrime, (whole^uint32(c))*fnvPrime
			isName = isName && (c < '0' || c > '9')
		}
		if isName {
			route = next
		}
		route, whole = route*fnvPrime, whole*fnvPrime
	}
	for segment := range strings.SplitSeq(u.Path, "/") {
		add(segment, true)
	}
	for parameter := range strings.SplitSeq(u.RawQuery, "&") {
		name, value, _ := strings.Cut(parameter, "=")
		add(name, true)
		add(value, false)
	}
	return uint64(whole)<<32 | uint64(route)
}

// routeSet is a bit set of the routes of RouteOf. Its size is a prime, because the low bits of the hash are weak.
type routeSet [64]uint64

func routeBit(target uint64) (word uint32, bit uint64) {
	const size = 4093
	i := uint32(target) % size
	return i / 64, 1 << (i % 64)
}

func (s *routeSet) add(target uint64) {
	word, bit := routeBit(target)
	s[word] |= bit
}

func (s *routeSet) has(target uint64) bool {
	word, bit := routeBit(target)
	return s[word]&bit != 0
}
