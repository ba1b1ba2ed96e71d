package dnsserver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"runtime"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/dnsserver/dnsconfig"
	"meridian/internal/network/dnswire"
	"meridian/internal/random"
)

// These types are declared in dnsconfig, so that configs does not depend on the server.
type (
	Zone           = dnsconfig.Zone
	NameServer     = dnsconfig.NameServer
	ServiceBinding = dnsconfig.ServiceBinding
	Key            = dnsconfig.Key
	Limits         = dnsconfig.Limits
	RateLimit      = dnsconfig.RateLimit
)

// Options configure a Server.
type Options struct {
	// Listen holds addresses with ports, each served over UDP and TCP:
	// "192.0.2.1:53", "[::]:53", ":53" (all of IPv4 and IPv6). Port 0 picks one
	// that is free for both.
	Listen []string
	// Bind binds an address by calling bind, and may retry later if that fails. New returns
	// its error. If Bind is nil, bind is called once.
	Bind func(address string, bind func() error) error
	// NSID is sent to clients that request it (RFC 5001). It may be up to 64 bytes long. If
	// it is empty, no NSID is sent.
	NSID string
	// Update applies edits that were signed with one of the View's keys. It returns when
	// all name servers serve them or ctx ends. If it is nil, updates are not supported.
	Update func(ctx context.Context, key dnswire.Name, edits []TextEdit) error
	// UnknownLabel is called for a query without a client subnet whose name is directly
	// below the apex of a zone and has no records of its own. The label is in lower case
	// and valid only during the call. The function must not block, and may be nil.
	UnknownLabel func(label []byte, resolver netip.Addr, now time.Time)
	// OldAliases reports whether another name server of the zones knows only the empty aliases of
	// release 0.6.0. It must not block, and may be nil.
	OldAliases func() bool
	QueryLog   *QueryLog     // nil disables the query log
	Cookies    CookieSecrets // if Current is zero, a random secret is used
	Limits     Limits
	RateLimit  RateLimit
	Logger     *slog.Logger          // nil disables logging
	Registerer prometheus.Registerer // nil disables metrics

	// SignaturesPerSecond limits the DNSSEC signatures for names that do not exist or match
	// a wildcard. The default is 2500 per core.
	SignaturesPerSecond int

	Random random.Source // used only by Respond; may be nil
}

const (
	maxNSID        = 64
	maxOldSecrets  = 4
	maxSockets     = 256
	keepaliveUnit  = 100 * time.Millisecond
	maxIdleTimeout = 65535 * keepaliveUnit
)

// withDefaults returns the options with every zero value filled in.
func (o Options) withDefaults() Options {
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.Bind == nil {
		o.Bind = func(_ string, bind func() error) error { return bind() }
	}
	o.SignaturesPerSecond = cmp.Or(o.SignaturesPerSecond, defaultSignaturesPerSecond())
	l := &o.Limits
	l.Sockets = cmp.Or(l.Sockets, min(runtime.GOMAXPROCS(0), maxSockets))
	l.Connections = cmp.Or(l.Connections, 1024)
	l.PerSource = cmp.Or(l.PerSource, 64)
	l.Queries = cmp.Or(l.Queries, 10_000)
	l.IdleTimeout = cmp.Or(l.IdleTimeout, 10*time.Second)
	l.WriteTimeout = cmp.Or(l.WriteTimeout, 5*time.Second)
	l.ReceiveBuffer = cmp.Or(l.ReceiveBuffer, 4<<20)
	r := &o.RateLimit
	r.Answers = cmp.Or(r.Answers, 1000)
	r.Denials = cmp.Or(r.Denials, 250)
	r.Slots = cmp.Or(r.Slots, 1<<17)
	if r.Exempt == nil {
		r.Exempt = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("::1/128")}
	}
	return o
}

// The number of file descriptors reserved for uses other than DNS connections (sockets,
// probes, files and the admin API), and the minimum number of connections.
const (
	otherDescriptors = 512
	fewConnections   = 16
)

// affordable returns the number of TCP connections that the descriptor limit allows,
// and logs a warning if that is less than configured.
func (o *Options) affordable(descriptors uint64) int {
	wanted := o.Limits.Connections
	if descriptors >= uint64(wanted)+otherDescriptors {
		return wanted
	}
	limit := int(descriptors) // below 1<<20 + 512
	granted := min(wanted, max(fewConnections, limit-otherDescriptors, limit/2))
	if granted < wanted {
		o.Logger.Warn("file descriptors scarce, tcp connections limited",
			"connections", granted, "configured", wanted, "descriptor_limit", descriptors)
	}
	return granted
}

// validate reports everything that is out of range.
func (o *Options) validate() error {
	return errors.Join(
		between("number of listen addresses", len(o.Listen), 1, 1024),
		between("length of NSID", len(o.NSID), 0, maxNSID),
		between("number of other cookie secrets", len(o.Cookies.Others), 0, maxOldSecrets),
		between("signatures per second", o.SignaturesPerSecond, 1, 100_000_000),
		between("sockets", o.Limits.Sockets, 1, maxSockets),
		between("connections", o.Limits.Connections, 1, 1<<20),
		between("connections per source", o.Limits.PerSource, 1, 1<<20),
		between("queries per connection", o.Limits.Queries, 1, 1<<30),
		between("receive buffer", o.Limits.ReceiveBuffer, 4096, 1<<30),
		between("idle timeout", o.Limits.IdleTimeout, keepaliveUnit, maxIdleTimeout),
		between("write timeout", o.Limits.WriteTimeout, time.Millisecond, time.Hour),
		between("answers per second", o.RateLimit.Answers, 1, 1e6),
		between("denials per second", o.RateLimit.Denials, 1, 1e6),
		between("rate limit slots", o.RateLimit.Slots, 1, maxRateSlots),
	)
}

func between[T cmp.Ordered](name string, got, low, high T) error {
	if got < low || got > high {
		return fmt.Errorf("%s %v: must be between %v and %v", name, got, low, high)
	}
	return nil
}
