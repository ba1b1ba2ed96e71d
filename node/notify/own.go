package notify

import (
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/node/replica"
)

// ownCodes are the codes of problems that a node has in its status alone: those of its
// disk, files, ports and network.
func ownCodes() []string {
	return []string{
		"part_missing", "listener_missing", "listener_not_bound", "state_damaged", "state_not_saved", "plan_not_durable", "plan_file_ignored",
		"prober_abstains", "prober_blind", "target_unchecked", "resolver_doubtful", "isolated", "geo_unreadable", "certificates_locked",
		"backend_refused", "backend_down", "beacon_certificate_missing",
	}
}

// isOwn reports whether only this node has a problem: also one with a certificate in a
// file, not with one that the service orders.
func isOwn(p *api.Problem, ordered []string) bool {
	host, certificate := strings.CutPrefix(p.Subject, "certificate/")
	return slices.Contains(ownCodes(), p.Code) || certificate && !slices.Contains(ordered, host)
}

// divide separates the problems that a node has alone from those that every node has in its
// status. The former go into its report, so that the acting node notifies receivers of
// them. ordered are the hosts whose certificates the service orders.
func divide(all []api.Problem, ordered []string) (own []replica.OwnProblem, shared []api.Problem) {
	for _, p := range all {
		switch {
		case !isOwn(&p, ordered):
			shared = append(shared, p)
		case p.Severity != "info" && len(own) < replica.MaxOwn:
			own = append(own, replica.OwnProblem{
				Severity: p.Severity, Code: p.Code, Subject: replica.Cut(p.Subject, replica.MaxScalingText), Text: replica.Cut(p.Text, replica.MaxScalingText),
			})
		}
	}
	return own, shared
}

// Own lists what only this node knows to be wrong, for its report.
func (n *Notices) Own() []replica.OwnProblem {
	if own := n.own.Load(); own != nil {
		return *own
	}
	return nil
}
