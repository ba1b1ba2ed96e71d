package gateway

import (
	"context"
	"maps"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"slices"
	"time"
)

const (
	pingInterval = time.Second // minimum time between the end of a ping and the next one
	pingWait     = time.Second // how long a request waits for the result
	pingTimeout  = relayConnectTimeout
)

// ping is a request for a peer's status path over the relay transport. Gossip and the
// quorum can be informed by third nodes, so only this shows that relaying works.
type ping struct {
	waitUntil time.Time // zero if the previous ping has just failed
	suspect   bool      // the previous ping timed out
	done      chan struct{}

	// These are set before done is closed.
	ended        time.Time
	ok, timedOut bool
}

func (p *ping) finished() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// unanswered reports whether the ping has failed or is overdue. It does not wait.
func (p *ping) unanswered() bool {
	if p.finished() {
		return !p.ok
	}
	return p.suspect || time.Now().After(p.waitUntil)
}

// succeeded waits briefly for the result.
func (p *ping) succeeded() bool {
	if !p.finished() {
		select {
		case <-p.done:
		case <-time.After(time.Until(p.waitUntil)):
			return false
		}
	}
	return p.ok
}

// ping returns a running or recent ping of a node, and starts one if there is none.
func (g *Gateway) ping(node string) *ping {
	health, now := g.peers.get(node), time.Now()
	health.mu.Lock()
	defer health.mu.Unlock()
	last := health.ping
	if last != nil && (!last.finished() || now.Sub(last.ended) < pingInterval) {
		return last
	}
	p := &ping{done: make(chan struct{}), suspect: last != nil && last.timedOut}
	if last == nil || last.ok || now.Sub(last.ended) > ejectFor {
		p.waitUntil = now.Add(pingWait)
	}
	health.ping = p
	g.inFlight.Add(1) // makes Shutdown wait
	go func() {
		defer g.inFlight.Add(-1)
		defer close(p.done)
		var reused bool
		p.ok, reused = g.sendPing(node)
		// Pings can keep succeeding on an old connection while new connections fail, so a success
		// on an old one ends an ejection only if the previous ping failed.
		if p.ok && (!reused || last != nil && !last.ok) {
			health.connected()
		}
		p.ended = time.Now()
		p.timedOut = !p.ok && p.ended.Sub(now) >= pingTimeout
	}()
	return p
}

// sendPing reports whether the node responded, and whether the connection had been used before.
func (g *Gateway) sendPing(node string) (ok, reused bool) {
	t := g.opts.Peers.RelayTransport(node)
	if t == nil {
		return false, false
	}
	ctx, cancel := context.WithTimeout(context.Background(), pingTimeout)
	defer cancel()
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(c httptrace.GotConnInfo) { reused = c.Reused }})
	r := &http.Request{Method: http.MethodHead, URL: &url.URL{Scheme: "http", Host: relayHost, Path: StatusPath}, Header: http.Header{}}
	res, err := t.RoundTrip(r.WithContext(ctx))
	return err == nil && res.Body.Close() == nil, reused
}

// FirstResponsive returns a list with the first of peers that responds to a ping, or nil.
// It takes at most a second, and does not wait for a peer that has just failed to respond.
func (g *Gateway) FirstResponsive(peers []Peer) []Peer {
	pings := make([]*ping, len(peers))
	for i, p := range peers {
		pings[i] = g.ping(p.Node)
	}
	if i := slices.IndexFunc(pings, (*ping).succeeded); i >= 0 {
		return peers[i : i+1]
	}
	return nil
}

// DisconnectDeadPeers closes the relay connections to the nodes that are down and let a
// ping time out, so that nothing keeps waiting for them. It does not block, and must be
// called at least twice a second.
func (g *Gateway) DisconnectDeadPeers(down func(node string) bool) {
	g.peers.mu.RLock()
	peers := maps.Clone(g.peers.m)
	g.peers.mu.RUnlock()
	for node, health := range peers {
		conns := health.openConns()
		if len(conns) == 0 || !down(node) {
			continue
		}
		if p := g.ping(node); p.finished() && p.timedOut {
			g.log.Warn("closing relay connections to an unresponsive node", "peer", node, "connections", len(conns))
			for _, c := range conns {
				c.abort()
			}
		}
	}
}
