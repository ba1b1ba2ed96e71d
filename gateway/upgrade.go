package gateway

import (
	"bytes"
	"cmp"
	"io"
	"net"
	"net/http"
	"strings"

	"meridian/gateway/headers"
	"meridian/gateway/record"
	"meridian/gateway/tunnel"
)

// switchProtocols turns the exchange into a tunnel, if client and backend agree on the
// protocol.
func (x *exchange) switchProtocols(next nextHop, res *http.Response) {
	backend, ok := res.Body.(io.ReadWriteCloser)
	protocol := x.r.Header.Get("Upgrade")
	agreed := protocol != "" && strings.EqualFold(res.Header.Get("Upgrade"), protocol)
	if !ok || !agreed || !headers.ContainsToken(res.Header["Connection"], "upgrade") {
		if res.Body != nil {
			_ = res.Body.Close()
		}
		x.refuse(next.onFailure)
		return
	}
	defer backend.Close()
	client, err := x.w.hijack()
	if err != nil {
		x.refuse(next.onFailure)
		return
	}
	defer client.Close()
	if _, err := client.Write(x.upgradeResponse(res)); err != nil {
		x.w.failed = true
		return
	}
	if a := x.admission; a != nil && a.fence != nil {
		client = fencedConn{client, a.fence}
	}
	x.stopAwaiting()
	result := x.g.tunnels.Run(x.r.Context(), tunnel.Options{
		Client: client, Backend: backend, WebSocket: protocol == headers.WebSocket, HalfOpen: x.g.opts.Limits.Stall,
		Evicted: func() string {
			if x.access != nil && !x.access.Allowed() {
				return string(ReasonRevoked)
			}
			if x.route.Activity == nil && x.g.HasActivity(x.arrival.Host) {
				return string(ReasonNoActive) // its profile has got singleActive, so it must be admitted like a new one
			}
			return ""
		},
	})
	x.w.sent, x.tunneled, x.record.Reason = result.Sent, result.Received, cmp.Or(result.Evicted, x.record.Reason)
}

// upgradeResponse returns the serialized 101 response.
func (x *exchange) upgradeResponse(res *http.Response) []byte {
	h := x.w.Header()
	clear(h)
	headers.CopyEndToEnd(h, res.Header)
	h["Connection"], h["Upgrade"] = []string{"Upgrade"}, res.Header["Upgrade"]
	x.rules.EditResponse(http.StatusSwitchingProtocols, h)
	record.SpellWebSocketHeaders(h)
	var out bytes.Buffer
	out.WriteString("HTTP/1.1 101 Switching Protocols\r\n")
	_ = h.Write(&out) // never fails for a bytes.Buffer
	out.WriteString("\r\n")
	return out.Bytes()
}

// hijack takes over the client's connection for a tunnel.
func (w *responseWriter) hijack() (net.Conn, error) {
	c, brw, err := w.x.controller().Hijack()
	if err != nil {
		return nil, err
	}
	w.status, w.tunnel = http.StatusSwitchingProtocols, true
	w.x.conn.Hijacked()
	w.x.g.stats.OpenTunnel()
	if brw.Reader.Buffered() > 0 {
		c = tunnel.NewBufferedConn(c, brw.Reader)
	}
	return c, nil
}
