package gateway

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"time"

	"meridian/gateway/clientconn"
	"meridian/gateway/disposition"
	"meridian/gateway/fairshare"
	"meridian/gateway/peerlink"
	"meridian/gateway/tunnel"
)

// Stream describes a layer 4 connection that one node relays to a listener in another
// location.
type Stream struct {
	Listener   string         // name of the listener
	Client     netip.AddrPort // the client's address
	Local      netip.AddrPort // the gateway address that the client connected to
	ServerName string         // SNI that the client sent, if any
	ALPN       string         // application protocol that was negotiated with the client, if any
	Postgres   bool           // the client began with a PostgreSQL SSLRequest
	Via        string         // location of the node that relays it
}

// A stream starts as an HTTP upgrade request on a relay connection, with the client's
// details in headerStream.
const (
	headerStream   = "Meridian-Stream"
	protocolStream = "meridian-stream"
	maxStreamReply = 16 << 10
)

// encode returns the value of headerStream for s.
func (s *Stream) encode() string {
	v := url.Values{
		"listener": {s.Listener}, "client": {s.Client.String()}, "local": {s.Local.String()}, "server_name": {s.ServerName},
	}
	if s.ALPN != "" {
		v.Set("alpn", s.ALPN)
	}
	if s.Via != "" {
		v.Set("via", s.Via)
	}
	if s.Postgres {
		v.Set("postgres", "1")
	}
	return v.Encode()
}

// parseStreamHeader parses the headerStream value from a peer. It ignores unknown
// parameters, because the peer may run a newer version.
func parseStreamHeader(value string) (s Stream, err error) {
	if len(value) > maxRelayHeader {
		return s, fmt.Errorf("invalid %s header: it has %d bytes, but the limit is %d", headerStream, len(value), maxRelayHeader)
	}
	v, err := url.ParseQuery(value)
	if err != nil {
		return s, fmt.Errorf("invalid %s header: %w", headerStream, err)
	}
	s.Listener, s.ServerName, s.ALPN, s.Postgres = v.Get("listener"), v.Get("server_name"), v.Get("alpn"), v.Has("postgres")
	s.Via = v.Get("via")
	for key, into := range map[string]*netip.AddrPort{"client": &s.Client, "local": &s.Local} {
		a, err := netip.ParseAddrPort(v.Get(key))
		if err != nil || a.Addr().Zone() != "" {
			return s, fmt.Errorf("invalid %s header: %s is %q, but must have the form address:port", headerStream, key, v.Get(key))
		}
		*into = netip.AddrPortFrom(a.Addr().Unmap(), a.Port())
	}
	return s, nil
}

// RelayStream opens a stream to a node. dial must connect to the node's relay listener
// and authenticate it. Streams and relayed requests share their ejection state, so a
// node that refuses connections gets neither for a while.
func (g *Gateway) RelayStream(ctx context.Context, node string, dial func(ctx context.Context) (net.Conn, error), s Stream) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, peerlink.ConnectTimeout)
	defer cancel()
	c, err := g.peers.Dial(ctx, node, dial)
	if err != nil {
		return nil, err
	}
	return openStream(ctx, c, s)
}

// openStream upgrades a relay connection to a stream. It closes the connection if that
// fails.
func openStream(ctx context.Context, c net.Conn, s Stream) (net.Conn, error) {
	stop := context.AfterFunc(ctx, func() { _ = c.SetDeadline(time.Unix(1, 0)) })
	out, err := requestUpgrade(c, s)
	if !stop() {
		err = errors.Join(err, ctx.Err())
	}
	if err != nil {
		_ = c.Close()
		return nil, fmt.Errorf("relaying to listener %q: %w", s.Listener, err)
	}
	return out, nil
}

func requestUpgrade(c net.Conn, s Stream) (net.Conn, error) {
	_, err := fmt.Fprintf(c, "GET / HTTP/1.1\r\nHost: %s\r\nConnection: Upgrade\r\nUpgrade: %s\r\n%s: %s\r\n\r\n",
		peerlink.Host, protocolStream, headerStream, s.encode())
	if err != nil {
		return nil, err
	}
	reader := bufio.NewReader(io.LimitReader(c, maxStreamReply))
	res, err := http.ReadResponse(reader, nil)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusSwitchingProtocols || res.Header.Get("Upgrade") != protocolStream {
		return nil, fmt.Errorf("the node responded with %s (%s)", res.Status, res.Header.Get(headerReason))
	}
	return tunnel.NewBufferedConn(c, reader), nil
}

// acceptStream serves a stream that a peer has relayed to this node.
func (g *Gateway) acceptStream(w http.ResponseWriter, r *http.Request) {
	refuse := func(reason Reason) {
		w.Header().Set(headerReason, string(reason))
		http.Error(w, string(reason), reason.Status())
	}
	accepted := clientconn.Of(r)
	s, err := parseStreamHeader(r.Header.Get(headerStream))
	if err != nil {
		g.log.Warn("relayed stream unreadable", "peer", g.opts.PeerOf(accepted.Conn), "error", err)
		refuse(ReasonBadRelay)
		return
	}
	if route := g.RouteRelayed(); route.Action == disposition.Refuse {
		refuse(route.Refusal())
		return
	}
	serve := g.opts.Streams(s)
	if serve == nil {
		refuse(ReasonNoListener)
		return
	}
	service := g.shares.Arrive(fairshare.ID{Name: s.Listener, Listener: true}, time.Now())
	if !accepted.Admit(service, fairshare.Share) {
		w.Header().Set("Connection", "close")
		refuse(ReasonOverShare)
		return
	}
	accepted.Enter(service)
	defer accepted.Leave(service)
	c, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		refuse(ReasonLocalFailed)
		return
	}
	defer c.Close()
	g.stats.OpenTunnel()
	defer g.stats.Tunnels.Add(-1)
	g.stats.RelayedStreams.Add(1)
	defer g.stats.RelayedStreams.Add(-1)
	g.NoteServed()
	_, err = io.WriteString(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: "+protocolStream+"\r\n\r\n")
	if err == nil {
		err = accepted.Conn.SetDeadline(time.Time{}) // from here on, the layer 4 listener enforces its own idle timeout
	}
	if err != nil {
		return
	}
	serve(&streamConn{tunnel.NewBufferedConn(accepted.Conn, buffered.Reader), accepted})
}

// streamConn is an accepted relay connection that bypasses the limits for HTTP
// requests.
type streamConn struct {
	*tunnel.BufferedConn
	accepted *clientconn.Conn
}

// Close implements net.Conn. It also updates the count of open connections.
func (s *streamConn) Close() error { return s.accepted.Close() }
