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
)

// Stream is a connection of any protocol that a node relays to a listener of
// another location.
type Stream struct {
	Listener   string         // its name
	Client     netip.AddrPort // of the connection
	Local      netip.AddrPort // that the client connected to
	ServerName string         // that the client asked for by TLS; "": none
	Postgres   bool           // it asked for TLS as clients of PostgreSQL do
}

// A stream begins as an HTTP request on a relay connection, with what is known of
// the client in headerStream. Nodes that do not know it miss headerRelay, and
// answer with ReasonBadRelay.
const (
	headerStream   = "Meridian-Stream"
	protocolStream = "meridian-stream"
	maxStreamReply = 16 << 10
)

// field encodes a stream as the value of headerStream.
func (s *Stream) field() string {
	v := url.Values{
		"listener": {s.Listener}, "client": {s.Client.String()}, "local": {s.Local.String()}, "server_name": {s.ServerName},
	}
	if s.Postgres {
		v.Set("postgres", "1")
	}
	return v.Encode()
}

// parseStreamField parses the value that a peer sent. Unknown parameters are
// ignored: the peer may be newer.
func parseStreamField(value string) (s Stream, err error) {
	if len(value) > maxRelayField {
		return s, fmt.Errorf("reading %s: %d bytes, at most %d are allowed", headerStream, len(value), maxRelayField)
	}
	v, err := url.ParseQuery(value)
	if err != nil {
		return s, fmt.Errorf("reading %s: %w", headerStream, err)
	}
	s.Listener, s.ServerName, s.Postgres = v.Get("listener"), v.Get("server_name"), v.Has("postgres")
	for key, into := range map[string]*netip.AddrPort{"client": &s.Client, "local": &s.Local} {
		a, err := netip.ParseAddrPort(v.Get(key))
		if err != nil || a.Addr().Zone() != "" {
			return s, fmt.Errorf("reading %s: %s is %q, address:port is allowed", headerStream, key, v.Get(key))
		}
		*into = netip.AddrPortFrom(a.Addr().Unmap(), a.Port())
	}
	return s, nil
}

// RelayStream relays a stream to a node. dial connects to its relay listener and
// returns when the node is authenticated. A node that cannot be connected to gets
// neither streams nor requests for a while.
func (g *Gateway) RelayStream(ctx context.Context, node string, dial func(ctx context.Context) (net.Conn, error), s Stream) (net.Conn, error) {
	m := g.members.of(node)
	if _, ok := m.admit(time.Now()); !ok {
		return nil, errors.New("out after failed connects")
	}
	ctx, cancel := context.WithTimeout(ctx, connectLimit)
	defer cancel()
	c, err := dial(ctx)
	defer func() { m.release(c != nil) }()
	if err != nil {
		if !errors.Is(ctx.Err(), context.Canceled) && !exhausted(err) {
			m.failed(time.Now())
		}
		return nil, &ConnectError{Err: err}
	}
	m.connected()
	return openStream(ctx, c, s)
}

// openStream makes a connection to a relay listener a stream. If that fails, it
// closes the connection.
func openStream(ctx context.Context, c net.Conn, s Stream) (net.Conn, error) {
	stop := context.AfterFunc(ctx, func() { _ = c.SetDeadline(time.Unix(1, 0)) })
	out, err := askForStream(c, s)
	if !stop() {
		err = errors.Join(err, ctx.Err())
	}
	if err != nil {
		_ = c.Close()
		return nil, fmt.Errorf("relaying to listener %q: %w", s.Listener, err)
	}
	return out, nil
}

func askForStream(c net.Conn, s Stream) (net.Conn, error) {
	_, err := fmt.Fprintf(c, "GET / HTTP/1.1\r\nHost: %s\r\nConnection: Upgrade\r\nUpgrade: %s\r\n%s: %s\r\n\r\n", relayHost, protocolStream, headerStream, s.field())
	if err != nil {
		return nil, err
	}
	early := bufio.NewReader(io.LimitReader(c, maxStreamReply))
	res, err := http.ReadResponse(early, nil)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusSwitchingProtocols || res.Header.Get("Upgrade") != protocolStream {
		return nil, fmt.Errorf("the node answers %s (%s)", res.Status, res.Header.Get(headerReason))
	}
	return &prefixed{Conn: c, early: early, left: early.Buffered()}, nil
}

// takeStream serves a stream that a peer relays.
func (g *Gateway) takeStream(w http.ResponseWriter, r *http.Request) {
	refuse := func(reason Reason) {
		w.Header().Set(headerReason, string(reason))
		http.Error(w, string(reason), reason.Status())
	}
	front, _ := r.Context().Value(connKey{}).(*conn)
	s, err := parseStreamField(r.Header.Get(headerStream))
	if err != nil {
		g.log.Warn("relayed stream unreadable", "peer", g.o.PeerOf(front.Conn), "error", err)
		refuse(ReasonBadRelay)
		return
	}
	serve := g.o.Streams(s)
	if serve == nil {
		refuse(ReasonNoListener)
		return
	}
	c, ahead, err := http.NewResponseController(w).Hijack()
	if err != nil {
		refuse(ReasonLocalFailed)
		return
	}
	defer c.Close()
	g.account.tunnels.Add(1)
	g.account.tunnelsEver.Add(1)
	defer g.account.tunnels.Add(-1)
	g.account.relayedStreams.Add(1)
	defer g.account.relayedStreams.Add(-1)
	g.NoteServed()
	_, err = io.WriteString(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: "+protocolStream+"\r\n\r\n")
	if err == nil {
		err = front.Conn.SetDeadline(time.Time{}) // from now on the listener says how long nothing may happen
	}
	if err != nil {
		return
	}
	serve(&stream{prefixed{Conn: front.Conn, early: ahead.Reader, left: ahead.Reader.Buffered()}, front})
}

// stream is an accepted relay connection without the limits for requests.
type stream struct {
	prefixed
	front *conn
}

// Close implements net.Conn. It also ends the connection for the counts.
func (s *stream) Close() error { return s.front.Close() }
