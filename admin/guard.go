package admin

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"path"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/internal/panics"
)

// guard is the middleware that runs before the mux.
type guard struct {
	limits  Limits
	large   map[string]bool // operations whose body may be a plan, filled by routes
	metrics *metrics
	log     *slog.Logger
	slots   *slots // limits concurrent requests
	gate    *gate
	trail   *trail
	rates   *rates // limit mutating requests, by principal and by source
	resumed func(now time.Time) bool
}

// wrap puts the guard around the mux.
func (g *guard) wrap(mux http.Handler) http.Handler {
	checks := []func(http.ResponseWriter, *http.Request) (passes bool){
		g.identify, g.checkHost, g.checkPath, g.checkOrigin, g.admit, g.checkPause, g.limitChanges,
	}
	guarded := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-store")
		w.Header().Set("X-Content-Type-Options", "nosniff")
		for _, check := range checks {
			if !check(w, r) {
				return
			}
		}
		if !monitors(r) { // monitors do not count towards the limit of concurrent requests
			release, err := g.slots.take(PrincipalOf(r.Context()))
			if err != nil {
				g.refuse(w, api.Busy, err.Error())
				return
			}
			defer release()
		}
		if g.limitBody(w, r) {
			mux.ServeHTTP(w, r)
		}
	})
	return g.trail.record(g.recoverPanic(g.metrics.instrument(guarded)))
}

// recoverPanic counts a panic and responds with an Internal error, so that a request
// cannot crash the process.
func (g *guard) recoverPanic(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer func() {
			p := recover()
			if p == nil {
				return
			}
			if _, bug := p.(runtime.Error); !bug && r.Context().Err() != nil {
				panic(http.ErrAbortHandler) // the client disconnected while the response was being written
			}
			g.metrics.panics.Inc()
			panics.Log(g.log, "admin request panicked", p, "route", r.Pattern)
			writeFault(w, api.Internal, "internal error; see this node's log for details")
		}()
		next.ServeHTTP(w, r)
	})
}

// identify authenticates the caller. Wrong credentials are refused, except for
// public paths: a monitor's expired token must not make the node look dead.
func (g *guard) identify(w http.ResponseWriter, r *http.Request) (passes bool) {
	if signsIn(r) {
		visitOf(r.Context()).ownHost = g.gate.ownHost(r)
		return true
	}
	if monitors(r) || r.URL.Path == loginPath { // a login replaces the session that another tab may have begun
		return true
	}
	p, err := g.gate.identify(r)
	if err != nil {
		return g.deny(w, r, err)
	}
	v := visitOf(r.Context())
	v.principal, v.revoked = p, func() bool {
		now, err := g.gate.identify(r)
		return err != nil || now != p
	}
	return true
}

// deny responds to a caller that failed to authenticate or sent too many requests.
func (g *guard) deny(w http.ResponseWriter, r *http.Request, err error) (passes bool) {
	f := refusalOf(r.Context(), g.log, w, err)
	visitOf(r.Context()).refused = f.Code
	return g.refuse(w, f.Code, f.Detail)
}

// refusalOf converts an authentication error to a response and sets the response
// headers.
func refusalOf(ctx context.Context, log *slog.Logger, w http.ResponseWriter, err error) *api.Fault {
	if often, ok := errors.AsType[*tooMany](err); ok {
		w.Header().Set("Retry-After", strconv.Itoa(retryAfter(often.wait)))
		return newFault(api.TooMany, often.text)
	}
	f := faultOf(ctx, log, err)
	if f.Code == api.Unauthorized {
		w.Header().Set("WWW-Authenticate", challenge(f.Detail))
	}
	return f
}

// admit refuses unauthenticated callers, except for public paths.
func (g *guard) admit(w http.ResponseWriter, r *http.Request) (passes bool) {
	if visitOf(r.Context()).principal.Role == "" && !monitors(r) && !public(r) {
		ways := g.gate.waysIn(callerOf(r.Context()))
		return g.deny(w, r, api.Errorf(api.Unauthorized, "authentication is required; %s", ways))
	}
	return true
}

// monitors reports whether a request is for liveness or readiness, which are
// open to all.
func monitors(r *http.Request) bool {
	return r.URL.Path == "/healthz" || r.URL.Path == "/readyz" || strings.HasPrefix(r.URL.Path, routeReadyPath)
}

// changes reports whether a request is mutating.
func changes(r *http.Request) bool {
	return r.Method != http.MethodGet && r.Method != http.MethodHead
}

// public reports whether a path is open to all: metrics over loopback, and what
// is needed to log in to the dashboard.
func public(r *http.Request) bool {
	switch r.URL.Path {
	case "/metrics":
		return !callerOf(r.Context()).beyond
	case "/", loginPath, logoutPath:
		return true
	default:
		return strings.HasPrefix(r.URL.Path, assetsPath) || signsIn(r)
	}
}

// signsIn reports whether a request is a step of single sign-on, which ignores earlier credentials.
func signsIn(r *http.Request) bool {
	paths := []string{beginLoginPath, finishLoginPath, proofPath, signInPath, callbackPath, sharePath, signedInPath}
	return slices.Contains(paths, r.URL.Path)
}

// checkPause rejects mutating requests just after the node resumes from a suspension.
// Such requests may have been queued during the suspension, so their callers may have
// given up and newer changes may have been made elsewhere.
func (g *guard) checkPause(w http.ResponseWriter, r *http.Request) (passes bool) {
	if !changes(r) || !g.resumed(time.Now()) {
		return true
	}
	w.Header().Set("Retry-After", "2")
	return g.deny(w, r, api.Errorf(api.Unavailable, "the change was not applied, because this node has just resumed from a pause and the request may be outdated; retry if you still need it"))
}

// limitChanges refuses mutating requests above the rate limit of a principal or
// an address.
func (g *guard) limitChanges(w http.ResponseWriter, r *http.Request) (passes bool) {
	if !changes(r) {
		return true
	}
	p := PrincipalOf(r.Context())
	keys := []string{"source " + callerOf(r.Context()).source}
	if p.Profiles != "" { // a team may share its address with others, for example behind a proxy
		keys[0] += " for " + p.Profiles
	}
	if p.Name != "" {
		keys = append(keys, "principal "+p.Name)
	} else {
		keys[0] += " without credentials"
	}
	for _, key := range keys {
		if wait, ok := g.rates.take(key); !ok {
			return g.deny(w, r, &tooMany{wait: wait, text: fmt.Sprintf("rate limit of %d changes a second exceeded: %s", g.limits.Changes, key)})
		}
	}
	return true
}

// checkHost protects against DNS rebinding. If authentication was not required, it
// rejects loopback requests whose Host is not a loopback name. A web page whose name
// resolves to loopback sends that name as Host and has no token.
func (g *guard) checkHost(w http.ResponseWriter, r *http.Request) (passes bool) {
	c, p := callerOf(r.Context()), visitOf(r.Context()).principal
	trusting := !c.socket && !c.beyond && (p.Role == "" || p.Name == loopbackName)
	if trusting && !api.IsLoopback(hostOnly(r.Host)) && !g.isProxiedDashboard(r) {
		visitOf(r.Context()).refused = api.Misdirected
		return g.refuse(w, api.Misdirected, fmt.Sprintf("host %q: must be a loopback address or localhost", shown(r.Host)))
	}
	return true
}

// isProxiedDashboard reports whether a request is for a listed dashboard. Listing one does not make the
// metrics public under its name.
func (g *guard) isProxiedDashboard(r *http.Request) bool {
	return g.gate.listedOrigin(r) != "" && r.URL.Path != "/metrics"
}

// hostOnly returns a Host header without its port.
func hostOnly(host string) string {
	return (&url.URL{Host: host}).Hostname()
}

// checkPath refuses relative paths, and those with empty, "." or ".." elements, written out or
// percent-encoded.
func (g *guard) checkPath(w http.ResponseWriter, r *http.Request) (passes bool) {
	if !path.IsAbs(r.URL.Path) || path.Clean(r.URL.Path) != r.URL.Path {
		return g.refuse(w, api.NotFound, fmt.Sprintf("path %q was not found", shown(r.URL.Path)))
	}
	return true
}

// checkOrigin refuses mutating cross-origin requests of a browser. page.shareSession has its own list of origins.
func (g *guard) checkOrigin(w http.ResponseWriter, r *http.Request) (passes bool) {
	if r.URL.Path != sharePath && http.NewCrossOriginProtection().Check(r) != nil {
		visitOf(r.Context()).refused = api.Forbidden
		return g.refuse(w, api.Forbidden, "cross-origin request refused")
	}
	return true
}

// limitBody rejects oversized bodies before they are read. If a body may be left
// unread, the connection is closed so that the server does not wait for the rest. For a
// request without a body, it clears the read deadline, which would otherwise cancel
// slow handlers.
func (g *guard) limitBody(w http.ResponseWriter, r *http.Request) (passes bool) {
	if r.ContentLength != 0 {
		w.Header().Set("Connection", "close")
	} else if err := http.NewResponseController(w).SetReadDeadline(time.Time{}); err != nil {
		g.log.Debug("admin read deadline not cleared", "error", err)
	}
	most := g.limits.Body
	if g.large[r.Method+" "+r.URL.Path] {
		most = g.limits.Plan
	}
	if r.ContentLength > most {
		return g.refuse(w, api.TooLarge, fmt.Sprintf("the request body has %d bytes, but the limit is %d", r.ContentLength, most))
	}
	r.Body = http.MaxBytesReader(w, r.Body, most)
	return true
}

// refuse sends the response to a rejected request.
func (g *guard) refuse(w http.ResponseWriter, kind api.Kind, detail string) (passes bool) {
	g.metrics.refused.WithLabelValues(string(kind)).Inc()
	writeFault(w, kind, detail)
	return false
}
