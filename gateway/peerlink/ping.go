package peerlink

import (
	"context"
	"maps"
	"net/http"
	"net/http/httptrace"
	"time"

	"meridian/internal/await"
)

const (
	pingInterval = time.Second // minimum time between the end of a ping and the next one
	pingWait     = time.Second // how long a request waits for the result
	pingTimeout  = ConnectTimeout
)

// Ping is a request for a peer's status path over the relay transport. Gossip and the
// quorum can be informed by third nodes, so only this shows that relaying works.
type Ping struct {
	waitUntil time.Time // zero if the previous ping has just failed
	suspect   bool      // the previous ping timed out
	done      chan struct{}

	// These are set before done is closed.
	ended        time.Time
	ok, timedOut bool
}

func (p *Ping) finished() bool { return await.Closed(p.done) }

// Unanswered reports whether the ping has failed or is overdue. It does not wait.
func (p *Ping) Unanswered() bool {
	if p.finished() {
		return !p.ok
	}
	return p.suspect || time.Now().After(p.waitUntil)
}

// Succeeded waits briefly for the result.
func (p *Ping) Succeeded() bool {
	if !p.finished() {
		select {
		case <-p.done:
		case <-time.After(time.Until(p.waitUntil)):
			return false
		}
	}
	return p.ok
}

// Ping returns a running or recent ping of a node, and starts one if there is none.
func (s *Table) Ping(node string) *Ping {
	health, now := s.get(node), time.Now()
	health.mu.Lock()
	defer health.mu.Unlock()
	last := health.ping
	if last != nil && (!last.finished() || now.Sub(last.ended) < pingInterval) {
		return last
	}
	p := &Ping{done: make(chan struct{}), suspect: last != nil && last.timedOut}
	if last == nil || last.ok || now.Sub(last.ended) > EjectFor {
		p.waitUntil = now.Add(pingWait)
	}
	health.ping = p
	s.opts.Go(func() {
		defer close(p.done)
		var reused bool
		trace := &httptrace.ClientTrace{GotConn: func(c httptrace.GotConnInfo) { reused = c.Reused }}
		ctx := httptrace.WithClientTrace(context.Background(), trace)
		p.ok = s.Notify(ctx, node, http.MethodHead, s.opts.PingPath, http.Header{}) == nil
		// Pings can keep succeeding on an old connection while new connections fail, so a success
		// on an old one ends an ejection only if the previous ping failed.
		if p.ok && (!reused || last != nil && !last.ok) {
			health.connected()
		}
		p.ended = time.Now()
		p.timedOut = !p.ok && p.ended.Sub(now) >= pingTimeout
	})
	return p
}

// DisconnectDead closes the relay connections to the nodes that are down and let a
// ping time out, so that nothing keeps waiting for them. It does not block, and must be
// called at least twice a second.
func (s *Table) DisconnectDead(down func(node string) bool) {
	s.mu.RLock()
	peers := maps.Clone(s.m)
	s.mu.RUnlock()
	for node, health := range peers {
		conns := health.openConns()
		if len(conns) == 0 || !down(node) {
			continue
		}
		if p := s.Ping(node); p.finished() && p.timedOut {
			s.opts.Logger.Warn("closing relay connections to an unresponsive node", "peer", node, "connections", len(conns))
			for _, c := range conns {
				c.abort()
			}
		}
	}
}
