package clientconn

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"meridian/gateway/sampling"
	"meridian/gateway/wire/proxyheader"
	"meridian/internal/backoff"
	"meridian/internal/network/arrivals"
	"meridian/internal/random"
)

// Options configures a Group.
type Options struct {
	Connections int            // limit of each listener
	Streams     int            // limit of each HTTP/2 connection
	HeaderBytes int            // size limit of request headers
	Header      time.Duration  // timeout for the PROXY protocol header
	Stall       time.Duration  // how long a write may make no progress
	Trusted     []netip.Prefix // proxies
	Samples     sampling.Sink  // may be nil
	Backups     map[netip.Addr]*Backup
	Unpin       func(node string, id uint64) // called for each of Conn.PinnedNodes on closing; must not block
	Logger      *slog.Logger

	Random random.Source // may be nil
}

// Group holds what the listeners of a gateway share. Callers may read its counters.
type Group struct {
	Open              atomic.Int64
	Rejected          atomic.Uint64 // connections beyond Options.Connections
	Recycled          atomic.Uint64 // connections closed to move their clients elsewhere
	FloodCloses       atomic.Uint64 // connections closed for sending too many control frames
	ResetCloses       atomic.Uint64 // connections closed for resetting most of their requests
	ProxyHeaderErrors atomic.Uint64 // connections closed for an invalid, late or untrusted PROXY protocol header
	ProxySenders      proxyheader.Senders
	Arrivals          arrivals.Log

	opts        Options
	flushing    sync.Map // set of *Conn that were closed, but are still sending their pending frames
	penalties   penalties
	recycler    recycler
	handingOver atomic.Bool
}

// NewGroup returns a Group without listeners.
func NewGroup(o Options) *Group { return &Group{opts: o} }

// Listen adds a listener. If acceptProxy is true, it expects the PROXY protocol.
func (g *Group) Listen(socket net.Listener, acceptProxy bool) *Listener {
	l := &Listener{Listener: socket, group: g, OverheadLimit: MaxOverhead, Stall: g.opts.Stall}
	if acceptProxy {
		l.proxy = newProxyAcceptor(l, g.opts.Logger)
	}
	return l
}

// Flush waits until closed HTTP/2 connections have sent their pending frames, which would
// be lost when the process exits. It discards them when ctx is done.
func (g *Group) Flush(ctx context.Context) (err error) {
	for key := range g.flushing.Range {
		for c := key.(*Conn); !c.closed.Load(); {
			if !backoff.Sleep(ctx.Done(), 10*time.Millisecond) {
				_ = directConn{c}.Close()
				err = fmt.Errorf("draining the gateway: responses to slow clients were cut short: %w", ctx.Err())
			}
		}
	}
	return err
}
