package lookup

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/internal/network/dnswire"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// Limits for checking whether flattened names are geo-steered, which means that their
// answers depend on the client's location.
const (
	steeringEvery     = 10 * time.Second
	steeringValidity  = time.Hour // how long a result is valid
	maxSteeringChecks = 20        // maximum number of names checked in one round
)

// steering is the result of checking whether a name is geo-steered.
type steering struct {
	found bool
	at    time.Time
}

// FindSteering checks the flattened names that have no recent result. Flattening a
// geo-steered name defeats the steering, because the name is resolved from this node's
// location instead of the client's.
func (n *Names) FindSteering(ctx context.Context) {
	l := n.opts.Live()
	if l == nil {
		return
	}
	known, next, now := *n.steered.Load(), map[dnswire.Name]steering{}, time.Now()
	var due []dnswire.Name
	for _, name := range slices.DeleteFunc(l.FlattenedNames(), n.resolver.IsLocal) {
		if s, looked := known[name]; looked {
			next[name] = s
		}
		if now.Sub(known[name].at) > steeringValidity && len(l.Addresses[name].Addrs) > 0 && len(due) < maxSteeringChecks {
			due = append(due, name)
		}
	}
	if len(due) > 0 {
		here, there, found := distantClients(l.Structure.Clients())
		for _, name := range due {
			next[name] = steering{found && n.resolver.Steered(ctx, name, here, there), now}
		}
	}
	n.steered.Store(&next)
}

// distantClients returns one client network in North America and one in Europe.
func distantClients(t *routing.ClientTable) (america, europe netip.Prefix, found bool) {
	for i := range t.Len() {
		b := routing.BlockID(i) //nolint:gosec // the table has as many
		at := t.Prefix(b).Addr()
		if at.Is6() || america.IsValid() && europe.IsValid() {
			break
		}
		country, _, _ := strings.Cut(string(t.Info(t.Class(b)).Geo), "-") // the code may include a state, as in US-WA
		switch network := netip.PrefixFrom(at, 24).Masked(); country {
		case "US", "CA":
			america = network
		case "DE", "FR", "GB":
			europe = network
		}
	}
	return america, europe, america.IsValid() && europe.IsValid()
}

// steeredText explains what is wrong with flattening a name.
// If the name has to stay flattened, the operator can use the CDN's anycast addresses instead, or list one
// endpoint for each of its regions in a Performance profile.
func steeredText(name dnswire.Name) string {
	return fmt.Sprintf("%s resolves to different addresses depending on the client's location, but it is flattened, so all clients get the addresses chosen for this node; turn off flatten to preserve the geo-steering", name)
}

// steeredNames reports flattened names that are geo-steered.
func (n *Names) steeredNames(l *snapshot.Live) []api.Problem {
	var out []api.Problem
	known := *n.steered.Load()
	for _, name := range l.FlattenedNames() {
		if known[name].found {
			out = append(out, api.NewProblem(catalogue.NameSteered, "name/"+string(name), "%s", steeredText(name)))
		}
	}
	return out
}

// NoteSteering adds a note to a trace if its answer comes from a flattened name that is
// geo-steered.
func (n *Names) NoteSteering(l *snapshot.Live, t *routing.Trace) {
	for _, endpoint := range t.Outcome.Endpoints {
		id, known := l.EndpointOf(endpoint)
		if name := l.Index.Flattened[id]; known && (*n.steered.Load())[name].found {
			last := &t.Steps[len(t.Steps)-1]
			last.Notes = append(last.Notes, steeredText(name))
		}
	}
}
