package admin

import (
	"context"
	"net"
	"net/netip"

	"meridian/admin/api"
)

// caller describes the other end of a connection.
type caller struct {
	socket bool   // it came over the unix socket
	uid    int    // user ID of the socket's peer, or -1 if unknown
	beyond bool   // the TCP listener is bound to a non-loopback address
	remote string // address, or "socket"
	source string // rate limit key: remote, or the /64 of an IPv6 address
}

// callerKey is the context key for the caller.
type callerKey struct{}

// withCaller is an http.Server's ConnContext.
func withCaller(ctx context.Context, conn net.Conn) context.Context {
	return context.WithValue(ctx, callerKey{}, callerAt(conn))
}

// callerOf returns the caller of a request. A request without a connection is treated
// as coming from an unauthenticated, non-loopback caller.
func callerOf(ctx context.Context) *caller {
	if c, ok := ctx.Value(callerKey{}).(*caller); ok {
		return c
	}
	return &caller{uid: -1, beyond: true, remote: "unknown", source: "unknown"}
}

func callerAt(conn net.Conn) *caller {
	m, ok := memberAt(conn)
	if !ok {
		return callerOf(context.Background())
	}
	if c, ok := m.Conn.(*net.UnixConn); ok {
		return &caller{socket: true, uid: uidOf(c), remote: "socket", source: "socket"}
	}
	out := &caller{uid: -1, beyond: m.listener.beyond, remote: conn.RemoteAddr().String()}
	if from, err := netip.ParseAddrPort(out.remote); err == nil {
		out.remote, out.source = from.Addr().Unmap().WithZone("").String(), sourceOf(from.Addr())
	}
	return out
}

// sourceOf returns the rate limit key for an address: the address itself for IPv4, or
// its /64 for IPv6, because one machine can use a whole /64.
func sourceOf(a netip.Addr) string {
	a = a.Unmap().WithZone("")
	if a.Is4() {
		return a.String()
	}
	return netip.PrefixFrom(a, 64).Masked().String()
}

// visit holds the data that the middleware collects about a request, for later
// middleware and for the audit log.
type visit struct {
	principal Principal
	revoked   func() bool    // reports whether the credentials no longer give that principal; may be nil
	ownHost   string         // see gate.ownHost; set only for the steps of a sign-in
	operation string         // API operation; empty until the mux has matched one
	preview   bool           // the operation changes nothing, although its method is not GET
	refused   api.Kind       // why the guard rejected the request; empty if it did not
	audit     api.AuditEntry // fields that only the handler can fill
}

// visitKey is the context key for the visit.
type visitKey struct{}

// visitOf returns the request's visit, or a new one if there is none.
func visitOf(ctx context.Context) *visit {
	if v, ok := ctx.Value(visitKey{}).(*visit); ok {
		return v
	}
	return &visit{}
}

// PrincipalOf returns the caller of the request that a source is handling, or the zero
// Principal if there is none.
func PrincipalOf(ctx context.Context) Principal { return visitOf(ctx).principal }
