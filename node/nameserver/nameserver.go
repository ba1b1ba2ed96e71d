package nameserver

import (
	"fmt"
	"net/netip"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/dnsserver"
	"meridian/internal/network/resolver"
	"meridian/node/base"
	"meridian/node/challenges"
	"meridian/node/current"
	"meridian/node/delegation"
)

// NameServer answers queries, if the node has that role, and checks the delegation.
type NameServer struct {
	Server     *dnsserver.Server // nil without the role
	Delegation *delegation.Checker

	base *base.Base
}

// UnknownLabel is dnsserver.Options.UnknownLabel.
type UnknownLabel func(label []byte, resolver netip.Addr, now time.Time)

// New binds the DNS addresses of the node file, and has the publisher hand its
// values to the server.
func New(b *base.Base, p *current.Publisher, txt *challenges.Challenges, r *resolver.Resolver, unknown UnknownLabel) (*NameServer, error) {
	agrees := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "meridian_zone_delegation_ok", Help: "Result of the last delegation check: 1 if the parent zone and the name servers match the plan, 0 if not, -1 before the first check.",
	})
	agrees.Set(-1)
	if err := b.Registry.Register(agrees); err != nil {
		return nil, fmt.Errorf("registering metrics: %w", err)
	}
	s := &NameServer{base: b}
	s.Delegation = delegation.New(delegation.Options{
		Live: p.Serving, Clustered: b.Clustered, Resolver: r,
		Done: func(ok bool) { agrees.Set(current.Number(ok)) }, Local: s.localPort,
	})
	if !b.Config.Roles.DNS {
		return s, nil
	}
	if err := s.bind(txt, unknown); err != nil {
		return nil, err
	}
	p.Swap = s.Server.Publish
	return s, nil
}

func (s *NameServer) bind(txt *challenges.Challenges, unknown UnknownLabel) (err error) {
	b, c := s.base, &s.base.Config.DNS
	s.Server, err = dnsserver.New(dnsserver.Options{
		Listen: c.Listen, NSID: c.NSID,
		Bind: func(address string, bind func() error) error {
			return b.Spare(base.Listening(address, func() error { return explainBindError(address, bind()) }))
		},
		Update:       txt.Update,
		UnknownLabel: unknown,
		Limits:       c.TCP,
		RateLimit:    c.RateLimit,
		Logger:       b.Component("dns"),
		Registerer:   b.Registry,
	})
	if err != nil {
		return fmt.Errorf("binding the DNS server: %w", err)
	}
	b.OnStop("DNS server", s.Server.Shutdown)
	return b.Spare(base.Part{Subject: "dns.cookies", Without: "DNS cookies issued by this node are not accepted by other name servers", Get: func() error {
		secrets, err := cookieSecrets(b)
		if err == nil {
			s.Server.SetCookies(secrets)
		}
		return err
	}})
}

// Start starts answering queries and checking the delegation.
func (s *NameServer) Start() {
	if s.Server != nil {
		s.Server.Start()
	}
	s.Delegation.Start()
	s.base.OnStop("zone check", s.Delegation.Shutdown)
}

// Addrs returns the addresses that are bound.
func (s *NameServer) Addrs() []netip.AddrPort {
	if s.Server == nil {
		return nil
	}
	return s.Server.Addrs()
}

// localPort returns the port on which the server listens on a loopback address, or 0 if
// there is none.
func (s *NameServer) localPort() uint16 {
	for _, at := range s.Addrs() {
		if at.Addr().IsLoopback() {
			return at.Port()
		}
	}
	return 0
}
