package proxyheader

import (
	"cmp"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// Senders remembers who has recently sent headers to each port. A load balancer that preserves the
// source addresses of its clients passes its own health checks, although all its clients are refused.
// The zero value is ready to use, and a nil Senders records nothing. It is safe for concurrent use.
type Senders struct {
	mu    sync.Mutex
	ports map[int]portSenders
}

type portSenders struct {
	accepted, refused time.Time
	untrusted         netip.Addr // the last one
}

// Refusal describes a port that has refused a header from an untrusted address.
type Refusal struct {
	Port       int
	From       netip.Addr
	AllClients bool // the port has accepted no client in the same period
}

// Note records a valid header that has arrived at the address local.
func (s *Senders) Note(local net.Addr, h Header, from netip.Addr, trusted bool) {
	at, isTCP := local.(*net.TCPAddr)
	isHealthCheck := !h.Client.IsValid() || h.Client.Addr() == from
	if s == nil || !isTCP || trusted && isHealthCheck {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ports == nil {
		s.ports = map[int]portSenders{}
	}
	p := s.ports[at.Port]
	if trusted {
		p.accepted = time.Now()
	} else {
		p.refused, p.untrusted = time.Now(), from
	}
	s.ports[at.Port] = p
}

// Refusals lists the ports that have refused a header since a time, in ascending order.
func (s *Senders) Refusals(since time.Time) (out []Refusal) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for port, p := range s.ports {
		if p.refused.After(since) {
			out = append(out, Refusal{Port: port, From: p.untrusted, AllClients: !p.accepted.After(since)})
		}
	}
	slices.SortFunc(out, func(a, b Refusal) int { return cmp.Compare(a.Port, b.Port) })
	return out
}
