package apiproxy

import (
	"slices"
	"time"

	"meridian/cluster/intent"
	"meridian/gateway/backend"
	"meridian/gateway/backend/breaker"
	"meridian/node/state/snapshot"
)

// backendOverrides returns the operators' overrides for backends, by backend name. A
// backend whose credential is missing is treated as disabled, so that the other members
// of its pool receive the requests.
func backendOverrides(l *snapshot.Live) map[string]backend.Override {
	out := map[string]backend.Override{}
	for t, e := range l.Outcome.Effective {
		if t.Object.Kind() != "backend" || e.By == nil {
			continue
		}
		name := t.Object.Name()
		o := out[name]
		until := time.Time{}
		if e.By.For > 0 {
			until = l.Folded.Add(e.By.Left())
		}
		switch t.Property {
		case intent.BackendStatus:
			o.Disabled, o.DisabledUntil = e.Text == snapshot.Disabled, until
			o.CloseConnections = o.Disabled && slices.ContainsFunc(e.Layers[:], func(h *intent.Held) bool {
				return h != nil && string(h.Detail) == intent.CloseConnectionsDetail
			})
		case intent.Breaker:
			o.Breaker, o.BreakerUntil, o.Reason = forcedOf(e.Text), until, e.By.Reason
		default:
			continue
		}
		out[name] = o
	}
	for _, name := range l.BackendsMissingSecrets() {
		o := out[name]
		o.Disabled, o.DisabledUntil = true, time.Time{}
		out[name] = o
	}
	return out
}

// forcedOf parses the value of intent.Breaker.
func forcedOf(text string) breaker.Forced {
	switch text {
	case "open":
		return breaker.ForceOpen
	case "closed":
		return breaker.ForceClosed
	}
	return breaker.ForceNone
}
