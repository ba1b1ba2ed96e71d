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
	uid    int    // of the process at the other end of the socket; -1: unknown
	beyond bool   // the TCP listener is bound to more than loopback
	remote string // address, or "socket"
	source string // remote, or the /64 of an IPv6 address: the key of rate limits
}

// callerKey is the context's key of the caller.
type callerKey struct{}

// withCaller is an http.Server's ConnContext.
func withCaller(ctx context.Context, conn net.Conn) context.Context {
	return context.WithValue(ctx, callerKey{}, callerAt(conn))
}

// callerOf returns a request's caller; without a connection, an unauthenticated
// one from beyond loopback.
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

// sourceOf returns the key of rate limits: an IPv4 address, or the /64 of an
// IPv6 one, which a single machine can use completely.
func sourceOf(a netip.Addr) string {
	a = a.Unmap().WithZone("")
	if a.Is4() {
		return a.String()
	}
	p, err := a.Prefix(64)
	if err != nil {
		return a.String()
	}
	return p.String()
}

// visit is the state of one request in the guard: what its steps find out about
// it, for later steps and for the audit log.
type visit struct {
	principal Principal
	operation string         // of the API; empty until the mux has chosen one
	refused   api.Kind       // why the guard refused it; empty: it did not
	audit     api.AuditEntry // fields that only the handler can fill
}

// visitKey is the context's key of the visit.
type visitKey struct{}

// visitOf returns the request's visit; a new, unused one if there is none.
func visitOf(ctx context.Context) *visit {
	if v, ok := ctx.Value(visitKey{}).(*visit); ok {
		return v
	}
	return &visit{}
}

// PrincipalOf returns the caller of the request for which a source's method
// runs; the zero Principal if there is none.
func PrincipalOf(ctx context.Context) Principal { return visitOf(ctx).principal }
