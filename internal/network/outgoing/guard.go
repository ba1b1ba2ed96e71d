package outgoing

import (
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"syscall"
	"time"
)

// dialTimeout limits a connection attempt. The request's timeout is not enough, because
// http.Transport continues dialing after a request is canceled.
const dialTimeout = 30 * time.Second

// NewGuardedTransport is like NewTransport, but refuses any address for which allowed returns an
// error. The check runs after DNS resolution, so a host name cannot bypass it.
//
// If a proxy is used, the proxy resolves host names. The destination is then checked only if the
// URL has an IP address.
func NewGuardedTransport(allowed func(netip.Addr) error) *http.Transport {
	check := func(a netip.Addr) error {
		if err := allowed(a); err != nil {
			return &permanentError{fmt.Errorf("%s is refused: %w", a, err)}
		}
		return nil
	}
	dialer := &net.Dialer{Timeout: dialTimeout, Control: func(_, address string, _ syscall.RawConn) error {
		to, err := netip.ParseAddrPort(address)
		if err != nil {
			return err
		}
		return check(to.Addr())
	}}
	t := NewTransport()
	t.DialContext, t.ForceAttemptHTTP2 = dialer.DialContext, true
	t.Proxy = func(r *http.Request) (*url.URL, error) {
		if a, err := netip.ParseAddr(r.URL.Hostname()); err == nil {
			if err := check(a); err != nil {
				return nil, err
			}
		}
		return http.ProxyFromEnvironment(r)
	}
	return t
}
