package lookup

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/internal/network/dnswire"
	"meridian/node/current"
	"meridian/routing"
)

// Rules for finding out whether the answers to flattened names depend on where
// clients are.
const (
	steeringEvery = 10 * time.Second
	steeringHolds = time.Hour // how long a result is valid
	steeringMost  = 20        // names checked in a row
)

// steering is whether the answer to a name depends on where clients are.
type steering struct {
	found bool
	at    time.Time
}

// FindSteering checks the flattened names that are due. Flattening bypasses
// name servers that choose their answer by where clients are.
func (na *Names) FindSteering(ctx context.Context) {
	l := na.current.Load()
	if l == nil {
		return
	}
	known, next, now := na.steering(), map[dnswire.Name]steering{}, time.Now()
	var due []dnswire.Name
	for _, name := range l.Generation.FlattenedNames() {
		if s, looked := known[name]; looked {
			next[name] = s
		}
		if now.Sub(known[name].at) > steeringHolds && len(l.Addresses[name].Addrs) > 0 && len(due) < steeringMost {
			due = append(due, name)
		}
	}
	if len(due) > 0 {
		here, there, found := distant(l.Structure.Clients())
		for _, name := range due {
			next[name] = steering{found && na.Resolver.Steered(ctx, name, here, there), now}
		}
	}
	na.steered.Store(&next)
}

// steering returns the results; they must not be changed.
func (na *Names) steering() map[dnswire.Name]steering {
	if known := na.steered.Load(); known != nil {
		return *known
	}
	return nil
}

// distant returns two client networks, one on each side of the Atlantic.
func distant(t *routing.ClientTable) (america, europe netip.Prefix, found bool) {
	for i := range t.Len() {
		b := routing.BlockID(i) //nolint:gosec // the table has as many
		at := t.Prefix(b).Addr()
		if at.Is6() || america.IsValid() && europe.IsValid() {
			break
		}
		country, _, _ := strings.Cut(string(t.Info(t.Class(b)).Geo), "-") // it may be a state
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
func steeredText(name dnswire.Name) string {
	return fmt.Sprintf("%s has other addresses for other clients, but it is flattened: everybody gets those that are near this node", name)
}

// steeredNames reports flattened names whose name servers choose the answer by
// client.
func (na *Names) steeredNames(l *current.Live) []api.Problem {
	var out []api.Problem
	known := na.steering()
	for _, name := range l.FlattenedNames() {
		if known[name].found {
			out = append(out, api.Problem{Severity: "warning", Code: "name_steered", Subject: "name/" + string(name), Text: steeredText(name)})
		}
	}
	return out
}

// NoteSteering adds to a trace that the name behind its answer is such a name.
func (na *Names) NoteSteering(l *current.Live, t *routing.Trace) {
	for _, endpoint := range t.Outcome.Endpoints {
		id, known := l.EndpointOf(endpoint)
		if name := l.Index.Flattened[id]; known && na.steering()[name].found {
			last := &t.Steps[len(t.Steps)-1]
			last.Notes = append(last.Notes, steeredText(name))
		}
	}
}
