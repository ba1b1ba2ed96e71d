package neverpassed

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"

	"meridian/admin/api"
	"meridian/healthprobe"
	"meridian/internal/catalogue"
)

// problem describes a failed probe, and names the key that is most likely wrong.
func (c check) problem(subject string, r *healthprobe.Result) api.Problem {
	key, name, failed := "probe", "backend "+string(c.target.ID), &c.target.Check
	if c.monitor != nil {
		key, name = "monitorConfig", cmp.Or(c.monitor.Gateway, string(c.target.ID))
	}
	response, status := cmp.Or(r.Detail, string(r.Reason)), r.Status
	// With additional checks, only the detail says which one has failed, and with which status.
	if label, rest, found := strings.Cut(response, "): "); found && len(c.target.Additional) > 0 {
		response = rest
		for i := range c.target.Additional {
			if part := fmt.Sprintf("additionalChecks[%d]", i); strings.HasPrefix(label, part) {
				key, failed = key+"."+part, &c.target.Additional[i].Check
				_, _ = fmt.Sscanf(rest, "status %d", &status) // other failures need no status
			}
		}
	}
	if r.Reason == healthprobe.ReasonStatus && failed.Protocol.IsHTTP() { // a redirect's URL may not fit in a report
		response = strings.TrimSpace(fmt.Sprintf("status %d %s", status, http.StatusText(status)))
	}
	text := advice(failed.Protocol, r.Reason, status)
	if key == "probe" { // requests need these settings too, and the probe inherits them
		text = strings.ReplaceAll(text, "KEY.tls", "the backend's tls")
		text = strings.ReplaceAll(text, "KEY.port", "the port in url or KEY.port")
	}
	return api.NewProblem(catalogue.CheckNeverPassed, subject,
		"failover is off for %s, because its health check has never passed. %s at %s: %s. %s",
		strings.Replace(subject, "/", " ", 1), failed.Summary(), name, response, strings.ReplaceAll(text, "KEY", key))
}

// advice says what to change after a failure. KEY stands for the configuration key of the check.
func advice(p healthprobe.Protocol, reason healthprobe.Reason, status int) string {
	switch reason {
	case healthprobe.ReasonStatus, healthprobe.ReasonBody:
		return responseAdvice(p, reason, status)
	case healthprobe.ReasonRefused:
		return "If the server is running, correct KEY.port"
	case healthprobe.ReasonTimeoutConnect, healthprobe.ReasonUnreachable:
		if p == healthprobe.ICMP {
			return "If the server is running, allow pings in its firewall, or change KEY.protocol"
		}
		return "If the server is running, allow probes in its firewall, or correct KEY.port"
	case healthprobe.ReasonNXDomain, healthprobe.ReasonNoData, healthprobe.ReasonAliasLoop,
		healthprobe.ReasonUnresolvable:
		return "Correct the host name or its DNS records"
	case healthprobe.ReasonTLSNameMismatch:
		return "Set KEY.tls.serverName to a name in the certificate"
	case healthprobe.ReasonTLSUnknownAuthority:
		return "Set KEY.tls.caFile to the certificate's CA"
	case healthprobe.ReasonTLSExpired, healthprobe.ReasonTLSNotYetValid:
		return "Replace the server's certificate"
	case healthprobe.ReasonTLSAlert, healthprobe.ReasonTLSFailed:
		return "Check the server name, the client certificate and KEY.tls.allowLegacy"
	case healthprobe.ReasonNotServing, healthprobe.ReasonGRPCStatus:
		return "If the server works, correct KEY.grpcService"
	}
	if p.Takes(healthprobe.SettingDialog) {
		return "If the server works, check KEY.protocol, KEY.send and KEY.expect"
	}
	return "If the server works, check KEY.protocol and KEY.port"
}

// responseAdvice is the advice for a response with an unexpected status or content.
func responseAdvice(p healthprobe.Protocol, reason healthprobe.Reason, status int) string {
	switch {
	case p == healthprobe.DNS:
		return "Correct KEY.dns"
	case p.Takes(healthprobe.SettingDialog):
		return "Correct KEY.greeting, KEY.send or KEY.expect"
	case !p.IsHTTP():
		return "Check KEY.protocol and KEY.port"
	case reason == healthprobe.ReasonBody:
		return "Correct KEY.expectedBody or KEY.path"
	case status == http.StatusBadRequest, status == http.StatusMisdirectedRequest:
		return "Set a Host header that the server accepts in KEY.customHeaders, or check KEY.protocol"
	case status == http.StatusMethodNotAllowed:
		return "Change KEY.method or KEY.path"
	case status >= http.StatusInternalServerError:
		return "If the server works, set KEY.path to its health page"
	}
	return fmt.Sprintf("Set KEY.path to a health page, or add %d to KEY.expectedStatusCodeRanges", status)
}
