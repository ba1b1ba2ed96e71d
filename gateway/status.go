package gateway

import (
	"net/http"
	"slices"
	"strings"

	"meridian/gateway/gatewayconfig"
	"meridian/gateway/stats"
	"meridian/internal/network/tlsclient"
)

// The status paths. StatusPath is reserved, whereas StatusPathShort works only as long
// as no API uses it.
const (
	StatusPath      = gatewayconfig.StatusPath
	StatusPathShort = "/status"
)

func (x *exchange) isStatusPath() bool {
	path, claims := x.r.URL.Path, x.g.opts.Claims
	return path == StatusPath || path == StatusPathShort && (claims == nil || !claims(x.r))
}

// refuseImpersonation handles the requests to a Backup that are meant for its own gateway in
// particular. A success would suggest that that gateway works.
func (x *exchange) refuseImpersonation() bool {
	if x.conn.Backup == nil || !x.marked && !x.isStatusPath() {
		return false
	}
	x.outcome = stats.OutcomeStatus
	x.w.Header().Set("Cache-Control", "no-store")
	x.w.Header().Set(headerBackup, x.g.opts.Location)
	x.w.sendText(http.StatusServiceUnavailable, "backup\n")
	return true
}

// serveStatus responds to the status paths. They need no subscription key and are never
// relayed, because they describe this gateway only.
func (x *exchange) serveStatus() bool {
	if !x.isStatusPath() {
		return false
	}
	x.outcome = stats.OutcomeStatus
	h := x.w.Header()
	h.Set("Cache-Control", "no-store")
	if !x.requireMethod(http.MethodGet, http.MethodHead, http.MethodOptions) { // HAProxy checks with OPTIONS by default
		return true
	}
	x.reportCertificates()
	aside, _ := x.g.notReady()
	switch state := x.g.availability.headerValue(); {
	case state != "":
		h.Set(headerGateway, state)
		x.sendOutOfService(state)
	case x.g.opts.Starting != nil && x.g.opts.Starting():
		h.Set(headerReason, "starting")
		x.sendOutOfService("starting")
	case aside:
		h.Set(headerReason, "not-ready")
		x.sendOutOfService("not-ready")
	default:
		x.sendInService()
	}
	return true
}

// reportCertificates lets a prober use this response for other host names too, as long as their certificates
// stay the same. It cannot vouch for a load balancer, which may route each name differently, or for
// StatusPathShort, which an API can claim for its hosts.
func (x *exchange) reportCertificates() {
	if !x.marked || x.r.TLS == nil || x.r.URL.Path != StatusPath {
		return
	}
	if x.g.opts.Balanced != nil {
		if behind, _ := x.g.opts.Balanced(); behind {
			return
		}
	}
	tlsclient.SetCertificateVersion(x.w.Header(), x.r.TLS, x.g.certs.Version())
}

// interceptProbe responds to the health check of an API as the status paths do, if the gateway
// is out of service for its host. Otherwise a drill would count the probe as a failed client
// request and mark the service down.
func (x *exchange) interceptProbe() bool {
	state := x.route.Reason.ProbeState()
	if state == "" {
		return false
	}
	x.outcome = stats.OutcomeStatus
	x.w.Header().Set("Cache-Control", "no-store")
	x.w.Header().Set(headerGateway, state)
	x.sendOutOfService(state)
	return true
}

// sendInService responds on a status path while the gateway wants clients. The status of a
// deep check is that of the worst pool, and a header tells probes which services it applies to.
// If Options.Stranded reports true, Meridian's probes get status 503 even without a deep check.
func (x *exchange) sendInService() {
	x.listUnhealthy()
	if x.failsDeepCheck() || x.marked && x.g.opts.Stranded != nil && x.g.opts.Stranded() {
		x.w.Header().Set(headerReason, string(ReasonPools))
		x.w.sendText(http.StatusServiceUnavailable, "too few backends are healthy\n")
		return
	}
	x.w.sendText(http.StatusOK, "Service Operational\n")
}

// listUnhealthy adds the unhealthy services to the response to a deep check. It returns false
// if services are not checked separately.
func (x *exchange) listUnhealthy() bool {
	if x.g.opts.Unhealthy == nil || x.r.URL.RawQuery != "deep=1" {
		return false
	}
	services := x.g.opts.Unhealthy()
	if services != "" {
		x.w.Header().Set("Meridian-Unhealthy", services)
	}
	return services != ""
}

// failsDeepCheck reports whether the request asks for the health of the pools, and too few
// backends are healthy.
func (x *exchange) failsDeepCheck() bool {
	return x.g.opts.Deep != nil && x.r.URL.RawQuery == "deep=1" && !x.g.opts.Deep()
}

// sendOutOfService responds on a status path while the gateway wants no new clients.
//
// A load balancer drops a gateway that responds with 503. If it would be left with none,
// late clients could not be relayed, so the status is 200. If it has others, a header tells
// Meridian's probes that the 503 does not apply to the whole address.
func (x *exchange) sendOutOfService(state string) {
	var behind, siblings bool
	if balanced := x.g.opts.Balanced; balanced != nil {
		behind, siblings = balanced()
	}
	status := http.StatusServiceUnavailable
	switch {
	case !behind, state == "leaving" && x.failsDeepCheck() && !x.listUnhealthy():
	case state == "disabled", state == "leaving" && !siblings:
		status = http.StatusOK
	case siblings:
		x.w.Header().Set(headerBalancer, "serving")
	}
	x.w.sendText(status, state+"\n")
}

// requireMethod reports whether the request has one of the methods, and responds with 405 if not.
func (x *exchange) requireMethod(methods ...string) bool {
	if slices.Contains(methods, x.r.Method) {
		return true
	}
	allowed := strings.Join(methods, ", ")
	x.w.Header().Set("Allow", allowed)
	x.w.sendText(http.StatusMethodNotAllowed, "the method must be one of "+allowed+"\n")
	return false
}
