package resolver

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Limits on addresses, aliases and servers.
const (
	// MaxAddrs is the maximum number of addresses per name, IPv4 and IPv6 combined.
	MaxAddrs = 64
	// MaxAliases is the maximum number of CNAME records followed for one name.
	MaxAliases = 8
	// MaxServers is the maximum number of servers taken from Options.Servers or resolv.conf.
	MaxServers = 8
)

// Options of a Resolver. The zero value uses the servers of /etc/resolv.conf.
type Options struct {
	Servers    []netip.AddrPort // recursive servers in order of preference; if empty, ResolvConf is used
	ResolvConf string           // reloaded when it changes; default /etc/resolv.conf
	LikeHost   bool             // consult HostsFile first, and complete Relative names with the search domains of ResolvConf
	HostsFile  string           // reloaded when it changes; default /etc/hosts
	Timeout    time.Duration    // timeout for one query to one server; default 2s
	Attempts   int              // queries per name and family, across all servers; default 3
	MinTTL     time.Duration    // shorter TTLs are raised to this; default 5s
	MaxTTL     time.Duration    // longer TTLs are lowered to this; default 1h
	StaleFor   time.Duration    // how long expired addresses are used while servers fail; default 1h, negative disables
	Interval   time.Duration    // if set, replaces the TTL of all addresses
	MaxNames   int              // cache capacity; default 4096
	Dial       Dial             // defaults to the host's network
	Logger     *slog.Logger     // nil disables logging
	Registerer prometheus.Registerer
}

func (o *Options) setDefaults() {
	o.ResolvConf = cmp.Or(o.ResolvConf, "/etc/resolv.conf")
	o.HostsFile = cmp.Or(o.HostsFile, "/etc/hosts")
	o.Timeout = cmp.Or(o.Timeout, 2*time.Second)
	o.Attempts = cmp.Or(o.Attempts, 3)
	o.MinTTL = cmp.Or(o.MinTTL, 5*time.Second)
	o.MaxTTL = cmp.Or(o.MaxTTL, max(time.Hour, o.MinTTL))
	o.StaleFor = max(0, cmp.Or(o.StaleFor, time.Hour))
	o.MaxNames = cmp.Or(o.MaxNames, 4096)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
}

// validate reports all invalid options.
func (o *Options) validate() error {
	return errors.Join(append(o.validateServers(),
		between("timeout", o.Timeout, 10*time.Millisecond, time.Minute),
		between("minimum TTL", o.MinTTL, time.Second, time.Hour),
		between("maximum TTL", o.MaxTTL, o.MinTTL, 7*24*time.Hour),
		between("stale time", o.StaleFor, 0, 7*24*time.Hour),
		between("interval", cmp.Or(o.Interval, time.Second), time.Second, 24*time.Hour),
		between("attempts", o.Attempts, 1, 10),
		between("names", o.MaxNames, 1, 1<<20))...)
}

func between[T cmp.Ordered](name string, got, low, high T) error {
	if got < low || got > high {
		return fmt.Errorf("%s %v: must be between %v and %v", name, got, low, high)
	}
	return nil
}

func (o *Options) validateServers() (errs []error) {
	for _, server := range o.Servers {
		if !server.IsValid() || server.Port() == 0 {
			errs = append(errs, fmt.Errorf("server %q: must be an IP address and a port between 1 and 65535", server))
		}
	}
	if len(o.Servers) > MaxServers {
		errs = append(errs, fmt.Errorf("%d servers: at most %d are allowed", len(o.Servers), MaxServers))
	}
	return errs
}
