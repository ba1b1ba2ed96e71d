package clientconn

import (
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"meridian/gateway/fairshare"
	"meridian/gateway/headers"
	"meridian/internal/bufpool"
	"meridian/internal/network/rawio"
)

// maxUnsent limits how much response data the kernel buffers beyond the client's
// receive window. The default is several megabytes, which would delay the detection of
// a client that has stopped reading.
const maxUnsent = 128 << 10

// Listener limits the number of open connections, and closes further ones
// immediately. It is safe to call Close more than once.
type Listener struct {
	net.Listener
	open          atomic.Int64       // open connections of this listener
	held          fairshare.Counters // those on which each service has a request
	group         *Group
	OverheadLimit int64                // overhead limit of each connection, in bytes; may be changed before Accept
	Stall         time.Duration        // Options.Stall, unless it is changed before the first Accept
	proxy         *proxyAcceptor       // nil unless the listener expects the PROXY protocol
	frames        bufpool.Pool[[]byte] // buffers for conn.combiner
	gathered      bufpool.Pool[[]byte] // for Conn.Gather
	once          sync.Once
	err           error
}

// Accept implements net.Listener.
func (c *Listener) Accept() (net.Conn, error) {
	if c.proxy != nil {
		return c.proxy.accept()
	}
	next, err := c.acceptSocket()
	if err != nil {
		return nil, err
	}
	return next, nil
}

// acceptSocket returns the next connection that is within the limit.
func (c *Listener) acceptSocket() (*Conn, error) {
	for {
		raw, err := c.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if c.open.Load() >= int64(c.group.opts.Connections) {
			c.group.Rejected.Add(1)
			_ = raw.Close()
			continue
		}
		return c.wrap(raw), nil
	}
}

// Close implements net.Listener.
func (c *Listener) Close() error {
	c.once.Do(func() {
		c.err = c.Listener.Close()
		if c.proxy != nil {
			c.proxy.close()
		}
	})
	return c.err
}

func (c *Listener) wrap(raw net.Conn) *Conn {
	c.open.Add(1)
	c.group.Open.Add(1)
	out := &Conn{
		Conn: raw, stream: rawio.Stream(raw), listener: c, opened: time.Now(),
		recycleOrder: c.group.opts.Random.Float64(),
	}
	from := addrOf(raw.RemoteAddr())
	out.setClient(from)
	out.findBackup(c.group.opts.Backups)
	c.group.Arrivals.Note(from.Addr(), out.opened)
	if tcp, ok := raw.(*net.TCPConn); ok {
		if raw, err := tcp.SyscallConn(); err == nil {
			_ = raw.Control(limitUnsent)
		}
	}
	return out
}

// setClient sets the client's address and everything that depends on it.
func (c *Conn) setClient(client netip.AddrPort) {
	c.Client, c.Address = client, client.Addr().String()
	if c.Trusted = headers.IsTrusted(c.listener.group.opts.Trusted, client.Addr()); !c.Trusted {
		c.penalty = c.listener.group.penalties.remaining(client.Addr(), c.opened)
	}
}

// nearlyFull reports whether the listener has used 90 % of its connection limit, above
// which keep-alive is disabled.
func (c *Listener) nearlyFull() bool { return c.open.Load()*10 > int64(c.group.opts.Connections)*9 }

// addrOf converts a *net.TCPAddr to a netip.AddrPort. For other types it returns the
// zero value.
func addrOf(a net.Addr) netip.AddrPort {
	t, ok := a.(*net.TCPAddr)
	if !ok {
		return netip.AddrPort{}
	}
	p := t.AddrPort()
	return netip.AddrPortFrom(p.Addr().Unmap().WithZone(""), p.Port())
}

// Share returns the open connections as a fraction of the limit.
func (c *Listener) Share() float64 { return float64(c.open.Load()) / float64(c.group.opts.Connections) }
