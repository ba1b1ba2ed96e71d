package l4

import (
	"bytes"
	"cmp"
	"fmt"
	"net/netip"
	"sync/atomic"
	"time"

	"meridian/gateway/backend"
	"meridian/internal/network/udp"
)

// session forwards datagrams between one UDP client and one backend. It ends when
// neither has sent anything for the idle timeout. It also ends if the backend is
// unreachable or evicts it, and the client's next datagram then starts a new session.
type session struct {
	flow
	port        *udpPort
	peer        udp.Peer
	backendConn *backend.Conn // set by open

	// The remaining fields are guarded by udpPort.mu.
	upstream    *backendSocket // nil until the backend is connected
	queue       [][]byte       // datagrams that arrived before that
	queuedBytes int            // total cost of queue in bytes
	stopped     bool
	reason      Reason
	err         error
}

// enqueue stores a datagram until the backend is connected, or drops it if the queue is
// full. The caller holds udpPort.mu.
func (s *session) enqueue(datagram []byte) {
	size := len(datagram) + queueOverhead
	if s.queuedBytes > 0 && s.queuedBytes+size > maxSessionQueue || s.port.queuedBytes+size > maxPortQueue {
		return
	}
	s.queuedBytes += size
	s.port.queuedBytes += size
	s.queue = append(s.queue, bytes.Clone(datagram))
}

// open connects to a backend, which may block, and then sends it the queued datagrams.
func (s *session) open() {
	refused := s.connect()
	u := s.port
	u.mu.Lock()
	if refused == nil && !s.stopped {
		if upstream, err := u.bound.connect(s, s.backendConn); err != nil {
			refused = &refusal{ReasonBackend, err}
		} else {
			s.upstream = upstream
		}
	}
	if refused != nil {
		s.record.Outcome = OutcomeRefused
		s.stop(refused.reason, refused.err)
	}
	for _, datagram := range s.queue {
		if s.upstream != nil && s.upstream.send(datagram) == nil {
			s.countDatagram(&s.received, len(datagram))
		}
	}
	u.queuedBytes -= s.queuedBytes
	s.queue, s.queuedBytes = nil, 0
	ended := s.upstream == nil
	u.mu.Unlock()
	if ended {
		s.finish()
	}
}

// connect routes the session and dials its backend.
func (s *session) connect() *refusal {
	client := netip.AddrPortFrom(s.peer.Addr.Addr().Unmap().WithZone(""), s.peer.Addr.Port())
	local := addrOf(s.port.Addr())
	if to := s.peer.Local(); to.IsValid() {
		local = netip.AddrPortFrom(to.Unmap(), local.Port())
	}
	s.record.Outcome, s.record.Client = OutcomeHere, client
	// Datagrams cannot be relayed, so those that would be are served until the drain time has passed.
	d := s.port.proxy.opts.Route(s.listener.Name, "", client.Addr())
	if !d.Action.MayServe() && (len(d.Nodes) == 0 || s.port.proxy.drained(s.listener)) {
		return &refusal{cmp.Or(d.Refusal, ReasonDrained), nil}
	}
	if s.listener.Target == "" {
		return &refusal{ReasonNoRoute, nil}
	}
	c, err := s.port.proxy.opts.Dial(s.port.proxy.baseContext(), s.listener.Target, backend.Client{Addr: client, Local: local, Listener: s.listener.Name})
	if err != nil {
		return &refusal{ReasonBackend, err}
	}
	s.backendConn, s.record.Backend, s.record.Address = c, c.Backend, c.Addr
	s.attached.Store(c)
	if socket, _ := c.Datagrams(); socket == nil {
		return &refusal{ReasonBackend, fmt.Errorf("backend %q is not a UDP backend", c.Backend)}
	}
	return nil
}

// countDatagram counts a forwarded datagram.
func (s *session) countDatagram(counter *atomic.Int64, size int) {
	if size == 0 {
		s.sawEmpty.Store(true)
		return
	}
	counter.Add(int64(size))
}

// end implements flowOwner.
func (s *session) end(why Reason) {
	if why == ReasonIdle {
		why = "" // going idle is the normal end of a UDP session
	}
	s.port.mu.Lock()
	defer s.port.mu.Unlock()
	s.stop(why, nil)
}

// enableKeepAlive implements flowOwner. It does nothing, because the idle timeout
// covers a client that vanishes.
func (s *session) enableKeepAlive() {}

// sample implements flowOwner. It does nothing, because the kernel measures no
// round-trip time for UDP.
func (s *session) sample(time.Time) {}

// stop ends the session. Only the first reason is recorded. The caller holds
// udpPort.mu.
func (s *session) stop(why Reason, err error) {
	if s.stopped {
		return
	}
	s.stopped, s.reason, s.err = true, why, err
	delete(s.port.sessions, s.peer)
	if s.upstream != nil {
		s.upstream.close()
		go s.finish() // if there is no upstream yet, open calls finish
	}
	s.port.closeIfUnused()
}

// finish releases the backend connection, updates the counters and calls Options.Done.
func (s *session) finish() {
	defer s.port.proxy.serving.Done()
	if s.backendConn != nil {
		if s.reason == ReasonBackendReset {
			s.backendConn.Failed(s.err)
		}
		_ = s.backendConn.Close()
	}
	s.port.proxy.finishFlow(&s.flow, s.reason, s.err)
}
