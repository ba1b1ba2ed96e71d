package inspection

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"meridian/cluster/intent"
	"meridian/internal/text/shorten"
	"meridian/node/base/members"
	"meridian/node/base/members/nodereport"
)

const (
	maxUnresponsive     = 32                   // maximum number of unresponsive backends in a report
	maxReason           = 96                   // maximum length of a reason, in bytes
	maxUnresponsiveTime = 366 * 24 * time.Hour // longer durations in reports are clamped to this
)

// OwnUnresponsive lists the backends that do not respond to this gateway, for the
// node's report. The backends with the most failed attempts come first.
func (in *Inspector) OwnUnresponsive(now time.Time) []nodereport.Unreachable {
	all := in.allUnresponsive(now)
	return all[:min(len(all), maxUnresponsive)]
}

// allUnresponsive includes the backends that do not fit into the report. The other nodes learn
// of those from this node's problems.
func (in *Inspector) allUnresponsive(now time.Time) (out []nodereport.Unreachable) {
	if in.opts.APIs.Pipeline() == nil {
		return nil
	}
	for _, s := range in.opts.APIs.Pipeline().Backends().Unresponsive(now) {
		why := cmp.Or(s.Detail, s.Reason.String())
		out = append(out, nodereport.Unreachable{
			Backend: s.Backend, SinceMs: now.Sub(s.Since).Milliseconds(), LastMs: now.Sub(s.Last).Milliseconds(),
			Attempts: s.Attempts, Why: shorten.To(why, maxReason),
		})
	}
	slices.SortStableFunc(out, func(a, b nodereport.Unreachable) int { return cmp.Compare(b.Attempts, a.Attempts) })
	return out
}

// Unresponsive returns the unresponsive backends of every gateway that has reported
// recently, by node name and then by lower-case backend name.
func (in *Inspector) Unresponsive(now time.Time) map[string]map[string]nodereport.Unreachable {
	reports := in.opts.Peers.Reports()
	out := map[string]map[string]nodereport.Unreachable{}
	for _, r := range in.opts.Peers.Registered() {
		switch h := reports[r.ID]; {
		case !r.Has(intent.RoleGateway):
		case r.ID == in.opts.Peers.ID():
			out[r.Name] = byBackend(in.allUnresponsive(now), 0)
		case h.InContact(now):
			out[r.Name] = UnresponsiveIn(&h, now)
		}
	}
	return out
}

// UnresponsiveIn lists the unresponsive backends in a report, with times
// relative to now.
func UnresponsiveIn(h *members.Report, now time.Time) map[string]nodereport.Unreachable {
	return byBackend(h.Unresponsive[:min(len(h.Unresponsive), maxUnresponsive)], max(0, now.Sub(h.LastSeen)).Milliseconds())
}

// byBackend indexes a list that was made age milliseconds ago.
func byBackend(list []nodereport.Unreachable, age int64) map[string]nodereport.Unreachable {
	out := map[string]nodereport.Unreachable{}
	for _, s := range list {
		s.LastMs = clampMillis(clampMillis(s.LastMs) + age)
		s.SinceMs = max(clampMillis(clampMillis(s.SinceMs)+age), s.LastMs)
		s.Why = shorten.To(s.Why, maxReason)
		out[strings.ToLower(s.Backend)] = s
	}
	return out
}

// clampMillis limits a duration reported by another node to the valid range.
func clampMillis(ms int64) int64 { return min(max(0, ms), maxUnresponsiveTime.Milliseconds()) }

// UnusableBackends lists the backends that this gateway cannot use, for the node's report.
func (in *Inspector) UnusableBackends(now time.Time) []string {
	if in.opts.APIs.Pipeline() == nil {
		return nil
	}
	return in.opts.APIs.Pipeline().Backends().Unusable(now)
}
