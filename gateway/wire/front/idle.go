package front

import (
	"errors"
	"net"
	"os"
	"syscall"
	"time"

	"meridian/internal/network/epoll"
)

const (
	// warmTime is the longest time for which a connection stays warm.
	warmTime = time.Second

	// maxWarm is the maximum number of warm connections. Each holds about 20 KiB of stack
	// and buffer.
	maxWarm = 512
)

// errParked means that the connection was parked. Another goroutine will resume it, so
// the caller must not use it any more.
var errParked = errors.New("the connection is parked")

// longAgo is a deadline that has passed.
func longAgo() time.Time { return time.Unix(1, 0) }

func isTimeout(err error) bool { return errors.Is(err, os.ErrDeadlineExceeded) }

// awaitRequest waits until the buffer holds the start of a request.
func (c *conn) awaitRequest() error {
	for len(c.in.unread()) == 0 || c.used && len(c.in.unread()) < minRequest {
		if err := c.awaitData(); err != nil {
			return err
		}
	}
	return nil
}

// awaitData waits until more bytes have arrived on an idle connection.
func (c *conn) awaitData() error {
	now := c.opened.Add(time.Since(c.opened)) // reads only the monotonic clock
	if c.waitUntil.IsZero() {
		c.waitUntil = now.Add(c.server.config.IdleTimeout)
	}
	err := c.waitWarm(now)
	for isTimeout(err) && time.Now().Before(c.waitUntil) && c.state.Load() != stateClosed {
		if c.park() { // the read that timed out proves that TLS has no buffered data
			return errParked
		}
		if err = c.setReadDeadline(c.waitUntil); err == nil && c.state.Load() != stateClosed {
			err = c.fill()
		}
	}
	return err
}

// waitWarm waits briefly for data. If too many connections are warm, it takes only the
// data that is already there.
func (c *conn) waitWarm(now time.Time) error {
	wait := min(warmTime, c.waitUntil.Sub(now))
	defer c.server.warm.Add(-1)
	woken := c.woken
	if c.woken = false; c.server.warm.Add(1) > maxWarm && !woken {
		wait = 0
	}
	if err := c.setApproximateDeadline(now, wait); err != nil {
		return err
	}
	if c.state.Load() == stateClosed {
		return net.ErrClosed
	}
	return c.fill()
}

// setApproximateDeadline makes reads time out after between half of wait and wait. The
// slack lets a busy connection keep the deadline that is already set.
func (c *conn) setApproximateDeadline(now time.Time, wait time.Duration) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if left := c.deadline.Sub(now); left >= wait/2 && left <= wait {
		return nil
	}
	c.deadline = now.Add(wait)
	return c.nc.SetReadDeadline(c.deadline)
}

// park releases the buffer, and arranges for wake to be called when data arrives or
// waitUntil has passed. It returns false if that is not possible.
func (c *conn) park() bool {
	socket, ok := c.accepted.(syscall.Conn)
	if !ok || c.server.poller == nil || len(c.in.unread()) > 0 {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.state.Load() == stateClosed || c.server.poller.WatchOnce(socket, epoll.Readable, c.id) != nil {
		return false
	}
	c.polled.Store(false)
	c.server.startPoller()
	c.releaseBuffer()
	c.parked = time.AfterFunc(time.Until(c.waitUntil), c.wake)
	return true
}

// pollForHangUp arranges for ready to be called when the client closes the connection. It returns
// false if that is not possible. Only the first request of a busy connection needs a system call.
func (c *conn) pollForHangUp() bool {
	if c.polled.Swap(true) {
		return true
	}
	socket, ok := c.accepted.(syscall.Conn)
	if !ok || c.server.poller == nil || c.server.poller.WatchOnce(socket, epoll.HungUp, c.id) != nil {
		c.polled.Store(false)
		return false
	}
	c.server.startPoller()
	return true
}

// ready handles an event of the poller, or the closing of the socket by this process.
func (c *conn) ready() {
	c.polled.Store(false)
	if x := c.current.Load(); x != nil {
		x.ctx.hungUp()
	}
	c.wake()
}

// wake resumes the connection if it is parked.
func (c *conn) wake() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.parked != nil {
		c.parked.Stop()
		c.parked, c.woken = nil, true
		go c.serve()
	}
}

// interrupt makes a connection that waits for a request notice that its state is
// stateClosed.
func (c *conn) interrupt() {
	c.mu.Lock()
	c.deadline = longAgo()
	_ = c.accepted.SetReadDeadline(c.deadline) // if the connection is closed, the read has failed already
	c.mu.Unlock()
	c.wake()
}
