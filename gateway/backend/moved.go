package backend

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"meridian/internal/backoff"
	"meridian/internal/network/tcp"
)

// An address that drops packets causes no error until a timeout expires. If its host name has moved to
// other addresses meanwhile, the requests that wait for it are released early, so that they can use those.

const stallCheckInterval = 500 * time.Millisecond

var errMoved = errors.New("the address does not respond, and the host name no longer resolves to it")

// canMove reports whether the origin's addresses come from Names.
func (o *origin) canMove() bool { return o.lookupName != "" && o.service.Name == "" }

// hasMovedFrom requests an early lookup, and reports whether other addresses have replaced a.
func (o *origin) hasMovedFrom(ctx context.Context, a *address) bool {
	if !a.removed.Load() {
		o.refresh(time.Now())
		o.awaitNewAddresses(ctx, o.current.Load())
	}
	return a.removed.Load() && len(o.current.Load().all) > 0
}

// open opens a socket to a. It gives up if that is slow and the origin has moved.
func (o *origin) open(ctx context.Context, a *address) (net.Conn, error) {
	if !o.canMove() {
		return o.options.Dial(ctx, o.config.network, a.addr)
	}
	if a.stalls.abandoned.Load() {
		return nil, errMoved
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer time.AfterFunc(stallCheckInterval, func() {
		for ctx.Err() == nil && !o.hasMovedFrom(ctx, a) {
			backoff.Sleep(ctx.Done(), stallCheckInterval)
		}
		cancel(errMoved)
	}).Stop()
	c, err := o.options.Dial(ctx, o.config.network, a.addr)
	if err != nil && errors.Is(context.Cause(ctx), errMoved) {
		return nil, errMoved
	}
	if t, ok := c.(*net.TCPConn); ok && o.config.kind == Requests {
		a.stalls.add(t)
	}
	return c, err
}

// stallWatch checks the open connections to an address while requests wait for it and none completes.
type stallWatch struct {
	waiting   atomic.Int32 // requests without response headers
	responded atomic.Bool  // since the last check
	scheduled atomic.Bool  // a check is pending
	abandoned atomic.Bool  // the address has stalled, and the origin has moved

	mu    sync.Mutex
	conns []*net.TCPConn // may include closed ones
}

func (w *stallWatch) add(c *net.TCPConn) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.conns) == cap(w.conns) {
		w.scan()
		w.conns = slices.Grow(w.conns, len(w.conns))
	}
	w.conns = append(w.conns, c)
}

// scan forgets the closed connections, and returns the stalled ones. The caller holds mu.
func (w *stallWatch) scan() (out []*net.TCPConn) {
	w.conns = slices.DeleteFunc(w.conns, func(c *net.TCPConn) bool {
		stalled, open := tcp.Stalled(c)
		if stalled {
			out = append(out, c)
		}
		return !open
	})
	return out
}

// scheduleStallCheck starts a timer for checkStalls, unless one is running.
func (o *origin) scheduleStallCheck(a *address) {
	if w := &a.stalls; !w.scheduled.Load() && !w.scheduled.Swap(true) {
		time.AfterFunc(stallCheckInterval, func() {
			o.checkStalls(a)
			if w.scheduled.Store(false); w.waiting.Load() > 0 {
				o.scheduleStallCheck(a)
			}
		})
	}
}

// checkStalls closes the stalled connections to a if the origin has moved. Their requests are sent again
// if that is safe.
func (o *origin) checkStalls(a *address) {
	w := &a.stalls
	if w.responded.Swap(false) || w.waiting.Load() == 0 {
		return
	}
	w.mu.Lock()
	stalled := w.scan()
	w.mu.Unlock()
	if len(stalled) > 0 && o.hasMovedFrom(context.Background(), a) {
		w.abandoned.Store(true)
		for _, c := range stalled {
			_ = c.SetLinger(0) // discard the request, in case the address recovers
			_ = c.Close()
		}
	}
}
