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

// session is what a client of a UDP listener and a backend send each other. It ends
// when neither has sent anything for a while. If the backend is gone, it ends too,
// and the next datagram begins another.
type session struct {
	flow
	port   *port
	peer   udp.Peer
	record Connection    // for Options.Done; open fills it in
	served *backend.Conn // set by open

	// The rest is protected by the mutex of the port.
	far     backendSocket // nil: not yet
	waiting [][]byte      // datagrams until then
	size    int           // of waiting
	over    bool
	reason  Reason
	err     error
}

// keep stores a datagram until there is a backend. The caller holds the port's
// mutex.
func (s *session) keep(datagram []byte) {
	size := len(datagram) + waitingCost
	if s.size > 0 && s.size+size > mostWaiting || s.port.waiting+size > mostWaitingHere {
		return
	}
	s.size += size
	s.port.waiting += size
	s.waiting = append(s.waiting, bytes.Clone(datagram))
}

// open chooses a backend, which may take time, and sends it what has come meanwhile.
func (s *session) open() {
	refused := s.connect()
	u := s.port
	u.mu.Lock()
	if refused == nil && !s.over {
		if far, err := u.bound.connect(s, s.served); err != nil {
			refused = &refusal{ReasonBackend, err}
		} else {
			s.far = far
		}
	}
	if refused != nil {
		s.record.Outcome = OutcomeRefused
		s.stop(refused.reason, refused.err)
	}
	for _, datagram := range s.waiting {
		if s.far != nil && s.far.send(datagram) == nil {
			s.moved(&s.received, len(datagram))
		}
	}
	u.waiting -= s.size
	s.waiting, s.size = nil, 0
	ended := s.far == nil
	u.mu.Unlock()
	if ended {
		s.finish()
	}
}

// connect connects to a backend.
func (s *session) connect() *refusal {
	client := netip.AddrPortFrom(s.peer.Addr.Addr().Unmap().WithZone(""), s.peer.Addr.Port())
	local := addrOf(s.port.Addr())
	if to := s.peer.Local(); to.IsValid() {
		local = netip.AddrPortFrom(to.Unmap(), local.Port())
	}
	s.record.Outcome, s.record.Client = OutcomeHere, client
	if d := s.port.p.o.Route("", client.Addr()); !d.Here && (len(d.Nodes) == 0 || s.port.p.drained(s.listener)) {
		return &refusal{cmp.Or(d.Reason, ReasonDrained), nil}
	}
	if s.listener.Target == "" {
		return &refusal{ReasonNoRoute, nil}
	}
	c, err := s.port.p.o.Dial(s.port.p.running(), s.listener.Target, backend.Client{Addr: client, Local: local})
	if err != nil {
		return &refusal{ReasonBackend, err}
	}
	s.served, s.record.Backend, s.record.Address = c, c.Backend, c.Addr
	if socket, _ := c.Datagrams(); socket == nil {
		return &refusal{ReasonBackend, fmt.Errorf("backend %q takes no datagrams", c.Backend)}
	}
	return nil
}

// moved counts a datagram that was passed on.
func (s *session) moved(octets *atomic.Int64, size int) {
	if size == 0 {
		s.sawEmpty.Store(true)
		return
	}
	octets.Add(int64(size))
}

// end implements owner.
func (s *session) end(why Reason) {
	if why == ReasonIdle {
		why = "" // there is no other end that both sides agree to
	}
	s.port.mu.Lock()
	defer s.port.mu.Unlock()
	s.stop(why, nil)
}

// watch implements owner. There is nothing to do: a client that vanishes is idle.
func (s *session) watch() {}

// sample implements owner. UDP has no round-trip time.
func (s *session) sample(time.Time) {}

// stop ends a session; only the first reason counts. The caller holds the port's
// mutex.
func (s *session) stop(why Reason, err error) {
	if s.over {
		return
	}
	s.over, s.reason, s.err = true, why, err
	delete(s.port.sessions, s.peer)
	if s.far != nil {
		s.far.close()
		go s.finish() // otherwise open does
	}
	s.port.release()
}

// finish reports a session that has ended.
func (s *session) finish() {
	defer s.port.p.serving.Done()
	if s.served != nil {
		if s.reason == ReasonBackendReset {
			s.served.Failed(s.err)
		}
		_ = s.served.Close()
	}
	r := &s.record
	s.listener.leave(&s.flow, r.Outcome, s.reason)
	r.Listener, r.Protocol = s.listener.Name, UDP
	r.Reason, r.Err = s.reason, s.err
	r.Duration = time.Since(s.opened)
	r.Received, r.Sent = s.received.Load(), s.sent.Load()
	s.port.p.o.Done(*r)
}
