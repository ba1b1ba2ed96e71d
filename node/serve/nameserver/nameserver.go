package nameserver

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/admin/api"
	"meridian/configs/nodefile"
	"meridian/dnsserver"
	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
	"meridian/internal/random"
	"meridian/node/base/lifecycle"
	"meridian/node/base/startup"
	"meridian/node/base/statefile"
	"meridian/node/declare/delegation"
	"meridian/node/serve/querylog"
	"meridian/node/state/snapshot"
)

// Options configures a NameServer.
type Options struct {
	Config        nodefile.DNS
	Serve         bool   // whether the node has the DNS role; without it, only the delegation is checked
	NoSockets     bool   // bind no address, because a simulation passes queries to the server
	GossipKeyFile string // the source of shared cookie secrets; empty on a standalone node
	Node, Version string // identify the server in the query log

	Serving  func() (*snapshot.Live, error) // returns the active snapshot, or an api.Unavailable error
	Resolver *resolver.Resolver             // for the delegation check

	// LeftToOthers is passed to delegation.Options. It may be nil.
	LeftToOthers func(netip.Addr) bool
	CAAIdentity  delegation.CAAIdentity

	// Update, UnknownLabel and OldAliases are passed to dnsserver.Options. They may be nil.
	Update       func(ctx context.Context, key dnswire.Name, edits []dnsserver.TextEdit) error
	UnknownLabel func(label []byte, resolver netip.Addr, now time.Time)
	OldAliases   func() bool

	Group      *lifecycle.Group
	State      *statefile.Dir
	Startup    *startup.Starter
	Logger     *slog.Logger
	Registerer prometheus.Registerer

	Random random.Source // may be nil
}

// NameServer answers DNS queries, if the node has that role, and checks the delegation.
type NameServer struct {
	opts     Options
	server   *dnsserver.Server // nil without the DNS role
	queryLog *querylog.Log     // nil if disabled
	checker  *delegation.Checker

	mu       sync.Mutex      // guards the fields below
	view     *dnsserver.View // the last one published
	refusing bool
}

// New returns a NameServer that is not bound yet.
func New(o Options) (*NameServer, error) {
	agrees := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "meridian_zone_delegation_ok",
		Help: "Result of the last delegation check: 1 if the parent zone and the name servers match the plan, 0 if not, -1 before the first check.",
	})
	agrees.Set(-1)
	if err := o.Registerer.Register(agrees); err != nil {
		return nil, fmt.Errorf("registering metrics: %w", err)
	}
	s := &NameServer{opts: o}
	s.checker = delegation.New(delegation.Options{
		Live: o.Serving, Clustered: o.GossipKeyFile != "", Resolver: o.Resolver, CAAIdentity: o.CAAIdentity,
		Done: func(ok bool) { agrees.Set(snapshot.Number(ok)) }, Local: s.localPort, LeftToOthers: o.LeftToOthers,
	})
	return s, nil
}

// newQueryLog creates the query log, if it is enabled. Call it before creating the server,
// so that the log stops after the last query.
func (s *NameServer) newQueryLog() (_ *dnsserver.QueryLog, err error) {
	o, c := &s.opts, s.opts.Config.QueryLog
	if c == nil {
		return nil, nil
	}
	s.queryLog, err = querylog.New(querylog.Options{
		Config: *c, Node: o.Node, Version: o.Version, Logger: o.Logger.With("component", "dns"), Registerer: o.Registerer,
	})
	if err != nil {
		return nil, err
	}
	o.Group.OnStop("query log", s.queryLog.Shutdown)
	return &dnsserver.QueryLog{Fraction: c.Fraction, Record: s.queryLog.Record}, nil
}

// Bind binds the sockets, if the node has the dns role.
func (s *NameServer) Bind() error {
	o := &s.opts
	if !o.Serve {
		return nil
	}
	queryLog, err := s.newQueryLog()
	if err != nil {
		return err
	}
	s.server, err = dnsserver.New(dnsserver.Options{
		Listen: o.Config.Listen, NSID: o.Config.NSID, SignaturesPerSecond: o.Config.SignaturesPerSecond, Random: o.Random,
		Bind: func(address string, bind func() error) error {
			if o.NoSockets {
				return nil
			}
			return o.Startup.Start(startup.Binding(address, func() error { return explainBindError(address, bind()) }))
		},
		Update:       o.Update,
		UnknownLabel: o.UnknownLabel,
		OldAliases:   o.OldAliases,
		QueryLog:     queryLog,
		Limits:       o.Config.TCP,
		RateLimit:    o.Config.RateLimit,
		Logger:       o.Logger.With("component", "dns"),
		Registerer:   o.Registerer,
	})
	if err != nil {
		return fmt.Errorf("binding the DNS server: %w", err)
	}
	o.Group.OnStop("DNS server", s.server.Shutdown)
	return o.Startup.Start(startup.Component{
		Subject: "dns.cookies", Consequence: "DNS cookies issued by this node are not accepted by other name servers",
		Start: func() error {
			secrets, err := cookieSecrets(o)
			if err == nil {
				s.server.SetCookies(secrets)
			}
			return err
		},
	})
}

// Start starts answering queries and checking the delegation.
func (s *NameServer) Start() {
	if s.queryLog != nil {
		s.queryLog.Start()
	}
	if s.server != nil {
		s.server.Start()
	}
	s.checker.Start()
	s.opts.Group.OnStop("zone check", s.checker.Shutdown)
}

// Publish makes the server answer from a new view. The publisher calls it.
func (s *NameServer) Publish(v *dnsserver.View) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.view = v
	s.apply()
}

// SetRefusing sets whether all queries are refused, which makes resolvers ask another name server.
func (s *NameServer) SetRefusing(refusing bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refusing = refusing
	s.apply()
}

func (s *NameServer) apply() {
	switch {
	case s.server == nil:
	case s.refusing:
		s.server.Publish(nil)
	default:
		s.server.Publish(s.view)
	}
}

// Problems returns the problems of the query log.
func (s *NameServer) Problems(now time.Time) []api.Problem {
	if s.queryLog == nil {
		return nil
	}
	return s.queryLog.Problems(now)
}

// Server returns the DNS server, or nil if the node does not have the DNS role.
func (s *NameServer) Server() *dnsserver.Server { return s.server }

// Delegation returns the checker of the zones' delegation.
func (s *NameServer) Delegation() *delegation.Checker { return s.checker }

// Addrs returns the addresses that are bound.
func (s *NameServer) Addrs() []netip.AddrPort {
	if s.server == nil {
		return nil
	}
	return s.server.Addrs()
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
