package resolver

import (
	"cmp"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// A failed server moves to the end of the list for a penalty period. The period doubles with each
// failure.
const (
	firstPenalty = 2 * time.Second
	maxPenalty   = 30 * time.Second
)

// servers tracks the recursive servers and their recent failures. It is safe for concurrent use.
type servers struct {
	mu   sync.Mutex
	list []server // never empty
}

type server struct {
	addr    netip.AddrPort
	penalty time.Duration // current backoff period; 0 after a success
	until   time.Time     // the server is tried last until this time
}

// set replaces the list of servers. A server that was already listed keeps its backoff state.
func (s *servers) set(addrs []netip.AddrPort) {
	s.mu.Lock()
	defer s.mu.Unlock()
	list := make([]server, 0, len(addrs))
	for _, addr := range addrs {
		next := server{addr: addr}
		for _, old := range s.list {
			if old.addr == addr {
				next = old
			}
		}
		list = append(list, next)
	}
	s.list = list
}

// order returns the configured servers rotated by shift, with recently failed ones moved to the
// end.
func (s *servers) order(now time.Time, shift int) []netip.AddrPort {
	s.mu.Lock()
	defer s.mu.Unlock()
	shift %= len(s.list)
	rotated := slices.Concat(s.list[shift:], s.list[:shift])
	slices.SortStableFunc(rotated, func(a, b server) int {
		return cmp.Compare(max(0, a.until.Sub(now)), max(0, b.until.Sub(now)))
	})
	addrs := make([]netip.AddrPort, len(rotated))
	for i, server := range rotated {
		addrs[i] = server.addr
	}
	return addrs
}

// report records whether a server responded.
func (s *servers) report(addr netip.AddrPort, now time.Time, failed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range s.list {
		server := &s.list[i]
		switch {
		case server.addr != addr:
		case failed:
			server.penalty = min(max(2*server.penalty, firstPenalty), maxPenalty)
			server.until = now.Add(server.penalty)
		default:
			server.penalty, server.until = 0, time.Time{}
		}
	}
}
