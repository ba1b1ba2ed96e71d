package dnsserver

import (
	"bytes"
	"net/netip"
	"time"
)

// answerUDP implements udp.Answer for a worker.
func (w *worker) answerUDP(dst, query []byte, from netip.AddrPort, now time.Time) []byte {
	if from.Port() == 0 { // there is no port to reply to
		w.counters.dropped[dropUnreadable].Add(1)
		return dst
	}
	if w.server.isUpdate(query) {
		w.updateLater(query, Peer{from.Addr(), UDP})
		return dst
	}
	out := w.respond(dst, query, Peer{from.Addr(), UDP}, now)
	if l := w.server.options.QueryLog; l != nil && l.sampled(query) {
		l.Record(LogEntry{now, from, UDP, query, out[len(dst):]})
	}
	return out
}

// Respond returns the reply to a query as if it had arrived over UDP, or nothing if the query
// is dropped. It lets a simulation use the server without sockets. Updates are not applied.
func (s *Server) Respond(query []byte, from netip.Addr) []byte {
	w := s.pool.Get().(*worker)
	defer s.pool.Put(w)
	w.rng.Seed(s.options.Random.Uint64(), s.options.Random.Uint64()) // so that the reply does not depend on the worker
	return w.respond(nil, query, Peer{from, UDP}, time.Now())
}

// updateLater applies an update in the background and replies when it is done.
func (w *worker) updateLater(query []byte, peer Peer) {
	if len(w.server.updates) == cap(w.server.updates) {
		w.counters.dropped[dropLimited].Add(1)
		w.server.logUnverified(peer, nil, tooManyUpdates())
		return
	}
	query, send := bytes.Clone(query), w.later()
	w.server.running.Go(func() { send(w.server.answerUpdate(query, peer)) })
}
