package zonecompare

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"github.com/miekg/dns"
	"golang.org/x/time/rate"

	"meridian/internal/network/dnswire"
)

const (
	queryTimeout = 2 * time.Second
	udpSize      = 1232
)

// Server is an authoritative name server of a zone.
type Server struct {
	Address string // IP address and port
	SOA     string
	Serial  uint32

	origin   dnswire.Name
	limiter  *rate.Limiter
	noSubnet bool // the server rejects queries with a client subnet
	queries  atomic.Int64
}

// Connect returns the first address of host that serves a zone. host may have a port. perSecond is the
// maximum number of queries per second, and must be positive.
func Connect(ctx context.Context, host string, origin dnswire.Name, perSecond int) (*Server, error) {
	name, port, err := net.SplitHostPort(host)
	if err != nil {
		name, port = strings.Trim(host, "[]"), "53"
	}
	addresses, err := net.DefaultResolver.LookupHost(ctx, name)
	for _, address := range addresses {
		limiter := rate.NewLimiter(rate.Limit(perSecond), 1)
		s := &Server{Address: net.JoinHostPort(address, port), origin: origin, limiter: limiter}
		if err = s.readSerial(ctx); err == nil {
			_, err = s.ask(ctx, origin, dns.TypeSOA, worldClients()[0].subnet(0))
			s.noSubnet = err != nil
			return s, nil
		}
	}
	return nil, fmt.Errorf("querying the SOA record of %s: %w", origin, err)
}

func (s *Server) readSerial(ctx context.Context) error {
	a, err := s.ask(ctx, s.origin, dns.TypeSOA, netip.Prefix{})
	if err != nil {
		return err
	}
	s.SOA = a.String()
	if _, err := fmt.Sscanf(s.SOA, "SOA %s %s %d", new(string), new(string), &s.Serial); err != nil {
		return fmt.Errorf("%s does not serve this zone (%s)", s.Address, a)
	}
	return nil
}

// ask sends a query up to four times, and uses TCP if UDP is truncated or keeps failing.
func (s *Server) ask(ctx context.Context, name dnswire.Name, rrtype uint16, subnet netip.Prefix) (a Answer, err error) {
	query := &dns.Msg{Question: []dns.Question{{Name: string(name), Qtype: rrtype, Qclass: dns.ClassINET}}}
	if subnet.IsValid() && !s.noSubnet {
		query.SetEdns0(udpSize, false).IsEdns0().Option = []dns.EDNS0{dnswire.SubnetOption(subnet)}
	}
	for _, network := range []string{"udp", "udp", "tcp", "udp"} {
		var reply *dns.Msg
		if reply, err = s.exchange(ctx, network, query); err != nil {
			continue
		}
		if a, err = newAnswer(reply, s.origin, name, rrtype); err == nil {
			return a, nil
		}
	}
	return a, fmt.Errorf("%s: %w", s.Address, err)
}

func (s *Server) exchange(ctx context.Context, network string, query *dns.Msg) (*dns.Msg, error) {
	if err := s.limiter.Wait(ctx); err != nil {
		return nil, err
	}
	s.queries.Add(1)
	query.Id = dns.Id()
	pending, err := s.send(ctx, network, query)
	if err != nil {
		return nil, err
	}
	defer pending.Close()
	reply, err := pending.receive(queryTimeout)
	switch {
	case reply == nil || !reply.Truncated:
		return reply, err
	case network == "udp":
		return s.exchange(ctx, "tcp", query)
	}
	return nil, errors.New("the answer is truncated over TCP")
}
