package gateway

import (
	"cmp"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"meridian/gateway/record"
	"meridian/gateway/stats"
)

// httpsPort is the default port of HTTPS.
const httpsPort = 443

// Redirects reports whether the gateway redirects a request to HTTPS. scheme is the
// one that the client used.
func (g *Gateway) Redirects(r *http.Request, scheme string) bool {
	return g.opts.Redirect.Enabled && scheme == "http" && record.RefusesMethod(r.Method) == "" && !isACMEChallenge(r.URL.Path)
}

// isACMEChallenge reports whether a path is that of an HTTP-01 challenge (RFC 8555
// §8.3), which a backend may have to serve before any certificate exists. The token
// is checked so that dot segments cannot lead to other paths.
func isACMEChallenge(path string) bool {
	const base64URL = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
	token, found := strings.CutPrefix(path, "/.well-known/acme-challenge/")
	return found && token != "" && strings.Trim(token, base64URL) == ""
}

// redirect sends a plain HTTP request to the same URL with HTTPS. Status 308 makes
// the client keep the method and body (RFC 9110 §15.4.9). The status paths and relayed
// requests do not reach this step.
func (x *exchange) redirect() bool {
	if !x.g.Redirects(x.r, x.arrival.Scheme) {
		return false
	}
	from := url.URL{Host: x.r.Host}
	if x.proxies != nil {
		from.Host = x.proxies.Host
	}
	if x.record.Direct {
		from.Host = withHostname(from.Host, x.arrival.Host)
	}
	if from.Hostname() == "" {
		return x.refuse(ReasonBadRequest)
	}
	port := strconv.Itoa(x.redirectPort(cmp.Or(from.Port(), "80")))
	host := strings.TrimSuffix(net.JoinHostPort(from.Hostname(), port), ":443")
	x.outcome = stats.OutcomeRedirect
	x.w.Header().Set("Location", "https://"+host+x.r.URL.RequestURI())
	x.w.sendText(http.StatusPermanentRedirect, "308 Permanent Redirect: use HTTPS\n")
	return true
}

// redirectPort returns the port at which the client can reach HTTPS. If the port in
// its URL is not the one that it arrived at, there is a port mapping in between. The
// port of our TLS listener means nothing to such a client, or to one behind a proxy.
func (x *exchange) redirectPort(requested string) int {
	if port := x.g.opts.Redirect.Port; port != 0 {
		return port
	}
	if x.conn.Trusted || x.conn.BehindBalancer() || requested != strconv.Itoa(portOf(x.conn.LocalAddr())) {
		return httpsPort
	}
	for _, f := range x.g.frontends {
		if f.tls {
			return portOf(f.listener.Addr())
		}
	}
	return httpsPort
}

func portOf(a net.Addr) int {
	if tcp, ok := a.(*net.TCPAddr); ok {
		return tcp.Port
	}
	return 0
}
