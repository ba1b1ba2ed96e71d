package dnsserver

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"meridian/internal/backoff"
)

const (
	tcpReadBuffer = 4096
	tcpReplyBatch = 16 << 10 // bytes of replies to buffer before writing
)

// accept is the loop of one listening socket.
func (s *Server) accept(l net.Listener) {
	var pause acceptPause
	for {
		conn, err := l.Accept()
		switch {
		case err == nil:
			s.admit(conn)
		case s.stopping(), errors.Is(err, net.ErrClosed):
			return
		default:
			s.unaccepted(err, &pause)
		}
	}
}

const (
	acceptQuiet     = time.Second // the backoff resets after this long without a failure
	acceptLogPeriod = 10 * time.Second
)

// acceptPause is the backoff of an accept loop after consecutive failures.
type acceptPause struct {
	failures int
	last     time.Time // end of the last pause
}

// next returns the length of a pause that begins now.
func (p *acceptPause) next(now time.Time) time.Duration {
	if now.Sub(p.last) >= acceptQuiet {
		p.failures = 0
	}
	wait := backoff.Accept(p.failures)
	p.failures, p.last = p.failures+1, now.Add(wait)
	return wait
}

// unaccepted handles an accept error. If the process is out of file descriptors, it
// closes the connection that has been idle longest so that the loop can retry
// immediately. Otherwise, it backs off.
func (s *Server) unaccepted(err error, p *acceptPause) {
	evicted := (errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)) && s.conns.evict()
	if _, ok := s.acceptErrors.Allow(1, acceptLogPeriod); ok {
		s.options.Logger.Warn("accepting dns connection failed", "error", err, "connections", s.conns.len(), "evicted", evicted)
	}
	if !evicted {
		backoff.Sleep(s.stop, p.next(time.Now()))
	}
}

// admit serves a connection, after making room for it if necessary.
func (s *Server) admit(conn net.Conn) {
	remote, err := netip.ParseAddrPort(conn.RemoteAddr().String())
	if err != nil {
		_ = conn.Close()
		return
	}
	c := &connection{Conn: conn, addr: remote.Addr().Unmap().WithZone(""), port: remote.Port(), opened: time.Now()}
	c.active(time.Now())
	s.conns.add(c)
	s.running.Go(func() {
		defer s.conns.remove(c)
		w := s.pool.Get().(*worker)
		defer s.pool.Put(w)
		reason := s.serve(c, w)
		if c.evicted.Load() {
			reason = closeEvicted
		}
		w.counters.closed[reason].Add(1)
		_ = c.Close()
	})
}

// serve answers the queries of a connection until it ends. Queries need not
// wait for replies (RFC 7766 §6.2.1.1); they are answered in the order in which
// they are read, since no answer has to wait. Replies to queries that arrived
// together are sent together.
func (s *Server) serve(c *connection, w *worker) closeReason {
	in := bufio.NewReaderSize(c, tcpReadBuffer)
	var query bytes.Buffer
	var replies []byte
	for range s.options.Limits.Queries {
		err := s.readQuery(c, in, &query)
		switch {
		case err == nil:
		case s.stopping():
			return closeShutdown
		case errors.Is(err, os.ErrDeadlineExceeded):
			return closeIdle
		default:
			return closeClient
		}
		now := time.Now()
		c.active(now)
		if s.isUpdate(query.Bytes()) {
			if err := s.writeReplies(c, replies, now); err != nil { // they must not wait
				return closeUnread
			}
			reply := s.answerUpdate(query.Bytes(), Peer{c.addr, TCP})
			replies, now = append(binary.BigEndian.AppendUint16(replies[:0], uint16(len(reply))), reply...), time.Now()
		} else {
			replies = w.respondTCP(replies, query.Bytes(), netip.AddrPortFrom(c.addr, c.port), now)
		}
		if wholeQuery(in) && len(replies) < tcpReplyBatch {
			continue
		}
		if err := s.writeReplies(c, replies, now); err != nil {
			return closeUnread
		}
		replies = replies[:0]
	}
	if err := s.writeReplies(c, replies, time.Now()); err != nil {
		return closeUnread
	}
	return closeQueries
}

// readQuery reads a length-prefixed message, which must arrive completely within the
// idle timeout. Memory is allocated as data arrives, regardless of the declared length.
func (s *Server) readQuery(c *connection, in *bufio.Reader, query *bytes.Buffer) error {
	query.Reset()
	if !wholeQuery(in) {
		if err := c.SetReadDeadline(time.Now().Add(s.options.Limits.IdleTimeout)); err != nil {
			return err
		}
		if s.stopping() { // checked after setting the deadline, which could overwrite that of Shutdown
			return net.ErrClosed
		}
	}
	var length [2]byte
	if _, err := io.ReadFull(in, length[:]); err != nil {
		return err
	}
	_, err := io.CopyN(query, in, int64(binary.BigEndian.Uint16(length[:])))
	return err
}

// wholeQuery reports whether the next query has been read already.
func wholeQuery(in *bufio.Reader) bool {
	if in.Buffered() < 2 {
		return false
	}
	length, _ := in.Peek(2) // it is there
	return in.Buffered()-2 >= int(binary.BigEndian.Uint16(length))
}

// respondTCP appends a length-prefixed reply.
func (w *worker) respondTCP(replies, query []byte, client netip.AddrPort, now time.Time) []byte {
	start := len(replies) + 2
	out := w.respond(append(replies, 0, 0), query, Peer{client.Addr(), TCP}, now)
	if l := w.server.options.QueryLog; l != nil && l.sampled(query) {
		l.Record(LogEntry{now, client, TCP, query, out[start:]})
	}
	if len(out) == start {
		return out[:start-2]
	}
	binary.BigEndian.PutUint16(out[start-2:], uint16(len(out)-start))
	return out
}

func (s *Server) writeReplies(c *connection, replies []byte, now time.Time) error {
	if len(replies) == 0 {
		return nil
	}
	if err := c.SetWriteDeadline(now.Add(s.options.Limits.WriteTimeout)); err != nil {
		return err
	}
	_, err := c.Write(replies)
	return err
}

// connection is a TCP connection.
type connection struct {
	net.Conn
	addr    netip.Addr
	port    uint16
	opened  time.Time
	last    atomic.Int64 // time of the last query, in nanoseconds since opened
	evicted atomic.Bool
}

func (c *connection) active(now time.Time) { c.last.Store(int64(now.Sub(c.opened))) }

// asked returns the time of the last query.
func (c *connection) asked() time.Time { return c.opened.Add(time.Duration(c.last.Load())) }

// evict closes a connection to make room for another.
func (c *connection) evict() {
	c.evicted.Store(true)
	_ = c.Close()
}

// connTable holds the open connections. When it is full, it evicts the connection that
// has been idle longest. If the new connection's network has reached its limit, the
// evicted connection is from that network (RFC 7766 §6.2.3).
type connTable struct {
	total     int
	perSource int

	mu      sync.Mutex
	open    map[*connection]netip.Prefix
	sources map[netip.Prefix]int
}

func newConnTable(l Limits) *connTable {
	return &connTable{
		total: l.Connections, perSource: l.PerSource,
		open: make(map[*connection]netip.Prefix), sources: make(map[netip.Prefix]int),
	}
}

func (t *connTable) add(c *connection) {
	source := networkOf(c.addr)
	t.mu.Lock()
	victim := t.victim(source)
	t.forget(victim)
	t.open[c] = source
	t.sources[source]++
	t.mu.Unlock()
	if victim != nil {
		victim.evict()
	}
}

// evict closes the connection that has been idle longest, and returns when its
// descriptor is free; false if none is open.
func (t *connTable) evict() bool {
	t.mu.Lock()
	victim := t.idlest(func(netip.Prefix) bool { return true })
	t.forget(victim)
	t.mu.Unlock()
	if victim != nil {
		victim.evict()
	}
	return victim != nil
}

// victim returns the connection that has to be closed, nil if there is room.
func (t *connTable) victim(source netip.Prefix) *connection {
	atLimit := t.sources[source] >= t.perSource
	if !atLimit && len(t.open) < t.total {
		return nil
	}
	return t.idlest(func(from netip.Prefix) bool { return !atLimit || from == source })
}

// idlest returns the connection from certain networks whose last query is the
// oldest, nil if there is none.
func (t *connTable) idlest(among func(netip.Prefix) bool) *connection {
	var victim *connection
	for c, from := range t.open {
		if among(from) && (victim == nil || c.asked().Before(victim.asked())) {
			victim = c
		}
	}
	return victim
}

func (t *connTable) remove(c *connection) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.forget(c)
}

func (t *connTable) forget(c *connection) {
	source, ok := t.open[c]
	if !ok {
		return
	}
	delete(t.open, c)
	if t.sources[source]--; t.sources[source] == 0 {
		delete(t.sources, source)
	}
}

func (t *connTable) len() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.open)
}

func (t *connTable) each(f func(*connection)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for c := range t.open {
		f(c)
	}
}
