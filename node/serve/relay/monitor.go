package relay

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/internal/catalogue"
	"meridian/node/base/members"
	"meridian/node/base/problems"
)

// MonitorInterval is how often Monitor.Poll should run.
const MonitorInterval = 10 * time.Second

// These limits are generous, so that packet loss does not keep an operator from disabling a location.
const (
	monitorTimeout   = 8 * time.Second
	failuresToReport = 3
)

// Monitor reports that this gateway cannot connect to any gateway in another location, although gossip
// shows that one is running. Other nodes cannot test that direction, so their Check relies on this report.
type Monitor struct {
	Check    Check
	Node     string
	Problems *problems.List

	failures int
}

// Poll tests the connections once. It must not be called concurrently.
func (m *Monitor) Poll(ctx context.Context) {
	subject := "relay/" + m.Node
	errs := m.connect(ctx)
	if m.failures++; errs == nil {
		m.failures = 0
		m.Problems.Drop(subject)
	} else if m.failures == failuresToReport {
		m.Problems.Put(api.NewProblem(catalogue.RelayUnreachable, subject,
			"gateway %s cannot relay requests to another location. Check that firewalls allow TCP to the peer port (%s)",
			m.Node, strings.Join(errs[:min(len(errs), 2)], "; ")))
	}
}

// connect returns the errors if no running gateway accepts a connection. It tries a random one
// first, so that a healthy cluster needs only one connection for each gateway.
func (m *Monitor) connect(ctx context.Context) (errs []string) {
	relays := m.runningRelays()
	if len(relays) == 0 {
		return nil
	}
	rand.Shuffle(len(relays), func(i, j int) { relays[i], relays[j] = relays[j], relays[i] })
	for _, group := range [][]members.Registration{relays[:1], relays[1:]} {
		failed := m.Check.dialRelays(ctx, group, monitorTimeout)
		if len(failed) < len(group) {
			return nil
		}
		errs = append(errs, failed...)
	}
	if len(m.runningRelays()) == 0 { // they have failed meanwhile, which has its own status code
		return nil
	}
	slices.Sort(errs)
	return errs
}

func (m *Monitor) runningRelays() (out []members.Registration) {
	for r := range members.InContact(m.Check.Transport, time.Now()) {
		if r.Place != m.Check.Location && r.Has(intent.RoleGateway) && r.State == intent.Active {
			out = append(out, r)
		}
	}
	return out
}
