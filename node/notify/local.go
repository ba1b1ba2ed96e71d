package notify

import (
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/node/replica"
)

// localCodes returns the codes of problems that appear only in the status of the
// affected node, because they concern its disk, files, ports or network.
func localCodes() []string {
	return []string{
		"part_missing", "listener_missing", "listener_not_bound", "state_damaged", "state_not_saved", "plan_not_durable", "plan_file_ignored",
		"prober_abstains", "prober_blind", "target_unchecked", "resolver_doubtful", "isolated", "geo_unreadable", "certificates_locked",
		"backend_refused", "backend_down", "cache_unavailable", "jwt_keys_unavailable", "beacon_certificate_missing",
		"gateway_address_unknown", "backend_no_pods", "backend_service_stale", "backend_service_unusable", "backend_too_many_pods",
		"identity_missing", "identity_failing", "logger_missing", "logger_failing", "dnssec_key_missing", "dnssec_old_secrets_key",
	}
}

// isLocal reports whether a problem appears only in this node's status. That includes
// problems with certificates other than those of acmeHosts, since they come from local
// files.
func isLocal(p *api.Problem, acmeHosts []string) bool {
	host, certificate := strings.CutPrefix(p.Subject, "certificate/")
	return slices.Contains(localCodes(), p.Code) || certificate && !slices.Contains(acmeHosts, host)
}

// splitProblems separates this node's local problems from those that every node sees.
// The local ones go into the node's report, so that the sender can announce them.
// acmeHosts are the hosts with automatic certificates.
func splitProblems(all []api.Problem, acmeHosts []string) (own []replica.OwnProblem, shared []api.Problem) {
	for _, p := range all {
		switch {
		case !isLocal(&p, acmeHosts):
			shared = append(shared, p)
		case p.Severity != "info" && len(own) < replica.MaxOwn:
			own = append(own, replica.OwnProblem{
				Severity: p.Severity, Code: p.Code, Subject: replica.Cut(p.Subject, replica.MaxScalingText), Text: replica.Cut(p.Text, replica.MaxScalingText),
			})
		}
	}
	return own, shared
}

// LocalProblems returns the problems that only this node can see, for its report.
func (n *Notifier) LocalProblems() []replica.OwnProblem {
	if own := n.local.Load(); own != nil {
		return *own
	}
	return nil
}
