package healthprobe

import (
	"fmt"
	"net/http"
	"slices"
)

// AsDirect returns a target whose checks a gateway treats like requests for a direct name. They reach the
// backends of its own location, even if that is out of service.
func (t Target) AsDirect() Target {
	if t.Check.Gateway && t.Check.Protocol.Takes(SettingHeaders) {
		t.Check.Headers = append(slices.Clip(t.Check.Headers), Header{Name: headerProbe, Value: "direct"})
	}
	t.Additional = slices.Clone(t.Additional)
	for i := range t.Additional {
		t.Additional[i] = t.Additional[i].AsDirect()
	}
	return t
}

// judgeGateway sets the outcome if the headers of a Meridian gateway decide it, and reports whether they do.
func (x *exchange) judgeGateway() bool {
	switch {
	case x.backup() != "":
		x.reason, x.detail = ReasonUnreachable, fmt.Sprintf("the address is served by its backup in %.64s", x.backup())
	case x.says("disabled"):
		x.reason, x.detail = ReasonOK, fmt.Sprintf("the gateway is healthy, and returns status %d because it is disabled", x.response.StatusCode)
	case x.inMaintenance():
		x.reason, x.detail = ReasonOK, "the service is in maintenance"
	case x.target.Check.Gateway && x.response.Header.Get("Meridian-Balancer") == "serving":
		x.reason, x.detail = ReasonOK, fmt.Sprintf("status %d, but other gateways behind the load balancer are in service", x.response.StatusCode)
	default:
		return false
	}
	return true
}

// inMaintenance reports whether a Meridian gateway has responded in place of a service in maintenance.
func (x *exchange) inMaintenance() bool {
	return x.target.Check.Gateway && x.response.Header.Get("Meridian-Reason") == "maintenance"
}

// keepDown turns the page of a service in maintenance into a failure if the target was down before. The
// page says nothing about the service, so it must not change the health status in either direction.
func (m *Monitor) keepDown(w *watch, r *Result) {
	if !r.maintenance {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if w.tracker.votesDown() {
		r.Reason, r.Detail = ReasonStatus, "the service was down when its maintenance began"
	}
}

// gatewayCause returns a suffix that explains the error status of a Meridian gateway, or "".
func (x *exchange) gatewayCause() string {
	switch reason := x.response.Header.Get("Meridian-Reason"); {
	case reason == "pool_share":
		return ", because too few of the gateway's backends are healthy"
	case reason == "starting":
		return ", because the gateway is starting"
	case reason == "not-ready", x.says("not-ready"):
		return ", because the gateway is not ready"
	case x.says("leaving"):
		return ", because the gateway is shutting down"
	case x.says("no-plan"):
		return ", because the gateway has no plan"
	case reason != "":
		return fmt.Sprintf(", with the reason %.40q", reason)
	}
	return ""
}

// says reports whether a Meridian gateway declared itself disabled or leaving. A
// gateway that an operator has disabled is still healthy. The header needs no
// authentication, because anyone who can forge it could also forge a 200.
func (x *exchange) says(word string) bool {
	return x.target.Check.Gateway && (x.response.StatusCode == http.StatusServiceUnavailable || x.response.StatusCode == http.StatusOK) &&
		x.response.Header.Get("Meridian-Gateway") == word
}

// backup returns the location of the gateway that has responded in place of the target, or "".
func (x *exchange) backup() string {
	if !x.target.Check.NoticesBackup() {
		return ""
	}
	return x.response.Header.Get("Meridian-Backup")
}
