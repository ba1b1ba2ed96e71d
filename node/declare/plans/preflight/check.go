package preflight

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/configs/plandiff"
	"meridian/gateway/backend"
	"meridian/healthprobe"
	"meridian/internal/catalogue"
	"meridian/internal/redact"
	"meridian/node/base/members"
	"meridian/node/base/members/rpc"
	"meridian/node/state/safety"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

const (
	callCheck rpc.Method[request, response] = "preflight"

	callTimeout = 8 * time.Second
	maxListed   = 5 // limit on the faults listed in a message
)

type request struct {
	Plan []byte                `json:"plan"`
	Used []plandiff.TrafficKey `json:"used"` // APIs and operations that have had traffic on any node
	// Secrets allows lookups and requests that contain secrets. It is never set for a preview, whose
	// author may not read secrets, and chooses where they would go.
	Secrets bool `json:"secrets,omitempty"`
	Probes  bool `json:"probes,omitempty"` // run health checks instead
}

type response struct {
	Faults []fault  `json:"faults,omitempty"`
	Shared []string `json:"shared,omitempty"` // IDs of the needs that this gateway can meet for all others
	Passed bool     `json:"passed,omitempty"` // the other responses cannot change the result
}

// Gateway tries the things that a plan refers to, without putting them into service.
type Gateway interface {
	CheckBackend(context.Context, *configs.Service, *backend.Backend) error
	CheckKeys(ctx context.Context, s *configs.Service, url string) error
	Probe(context.Context, *configs.Service, *backend.Backend, healthprobe.Target,
		*healthprobe.NetProber) healthprobe.Result
	// BackendDown reports whether a backend of the active plan is known to be unusable.
	BackendDown(name string) bool
}

// Options are the parameters of New. All but Redactor are required.
type Options struct {
	Node     *nodefile.Node
	Gateway  Gateway
	Members  members.Peers
	Compiler *snapshot.Compiler
	Live     func() *snapshot.Live
	// Used returns those of the keys that have recently had traffic on any node.
	Used     func(context.Context, []plandiff.TrafficKey) []plandiff.TrafficKey
	Redactor *redact.Redactor
	Logger   *slog.Logger
	Prober   func() *healthprobe.NetProber // returns nil without the probe role
	IsAdmin  func(context.Context) bool    // other callers could scan ports with a preview
}

// Checker runs the check on the primary, and responds to it on gateways.
type Checker struct{ opts Options }

// New registers the method that the primary calls.
func New(o Options) *Checker {
	c := &Checker{o}
	callCheck.Handle(o.Members, c.serve)
	// Release 0.6.0 calls callCheck by these names too.
	for _, alias := range []rpc.Method[request, response]{"preflight-preview", "preflight-probe"} {
		alias.Handle(o.Members, c.serve)
	}
	return c
}

// Check fails if replacing before with next would break an API that has recently had traffic. A
// preview does not try destinations that contain a secret.
// It covers the operations that have recently had traffic, or all of them if none has.
func (c *Checker) Check(ctx context.Context, before, next *snapshot.Generation, preview bool) []safety.Violation {
	// Profiles and records add no needs, because a need has a host name and not its addresses.
	if before.Bundle.SameExcept(next.Bundle, "profiles", "records") || len(before.Service.APIs) == 0 {
		return nil
	}
	used := c.opts.Used(ctx, trafficKeys(before.Service))
	if len(used) == 0 { // as in a new or rebuilt cluster, nothing shows which APIs are unused
		used = trafficKeys(before.Service)
	}
	responses := c.askAll(ctx, c.gateways(), before, next, request{Used: used, Secrets: !preview})
	return violations(responses, catalogue.CheckDependencies, "break a working API")
}

// Probe fails if next replaces working servers or health checks with failing ones.
func (c *Checker) Probe(ctx context.Context, before, next *snapshot.Generation, preview bool) []safety.Violation {
	if preview && !c.opts.IsAdmin(ctx) || len(c.replacements(before, next, findUnchanged(before, next))) == 0 {
		return nil
	}
	nodes := append(c.opts.Members.Reachable(), members.Registration{Name: c.opts.Node.Name})
	responses := c.askAll(ctx, nodes, before, next, request{Probes: true, Secrets: !preview})
	return violations(responses, catalogue.CheckProbes, "make a working service fail its health checks")
}

func (c *Checker) askAll(ctx context.Context, nodes []members.Registration,
	before, next *snapshot.Generation, ask request,
) map[string]response {
	ask.Plan, _ = next.Bundle.Encode() // compiling the plan on the other nodes reports this error
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	ping, stop := context.WithTimeout(ctx, time.Second) // gossip takes longer to notice a lost node
	defer stop()
	responses, errs := rpc.Each(nodes, func(r members.Registration) (out response, err error) {
		if r.ID == "" {
			out = c.findFaults(ctx, before, next, ask)
		} else if !ask.Probes {
			return callCheck.Call(ctx, c.opts.Members.CallAlive, r.ID, ask)
		} else if _, err = callCheck.Call(ping, c.opts.Members.CallAlive, r.ID, request{}); err == nil {
			out, err = callCheck.Call(ctx, c.opts.Members.CallAlive, r.ID, ask)
		}
		if out.Passed {
			cancel()
		}
		return out, err
	})
	byNode := map[string]response{}
	for i, r := range nodes {
		if byNode[r.Name] = responses[i]; errs[i] != nil && !ask.Probes {
			c.opts.Logger.Info("dependencies of plan not checked by peer", "peer", r.Name, "error", errs[i])
		}
	}
	return byNode
}

func trafficKeys(s *configs.Service) (keys []plandiff.TrafficKey) {
	for i := range s.APIs {
		a := &s.APIs[i]
		keys = append(keys, plandiff.APITraffic(a.Name, ""))
		for _, op := range a.Operations {
			keys = append(keys, plandiff.APITraffic(a.Name, op.Name))
		}
	}
	return keys
}

// gateways lists the gateways that are in service. The entry of this node has no ID.
func (c *Checker) gateways() []members.Registration {
	all := slices.DeleteFunc(c.opts.Members.Reachable(), func(r members.Registration) bool {
		return !r.Has(intent.RoleGateway) || r.State != intent.Active
	})
	if n := c.opts.Node; n.Gateway != nil {
		all = append(all, members.Registration{Name: n.Name, Place: n.Location})
	}
	l := c.opts.Live()
	serving := slices.DeleteFunc(slices.Clone(all), func(r members.Registration) bool { return !inService(l, r.Place) })
	if len(serving) == 0 { // failed health checks never empty a DNS answer
		return all
	}
	return serving
}

// inService reports whether a location is neither disabled nor down. l may be nil.
func inService(l *snapshot.Live, name routing.LocationName) bool {
	return l == nil || l.Assess(name).Working()
}

func (c *Checker) serve(ctx context.Context, _ cluster.NodeID, r request) (response, error) {
	l := c.opts.Live()
	if l == nil || len(r.Plan) == 0 || c.opts.Node.Gateway == nil && !r.Probes {
		return response{}, nil
	}
	next, err := c.opts.Compiler.CompileProposed(r.Plan, l.Generation)
	if err != nil {
		return response{}, err
	}
	return c.findFaults(ctx, l.Generation, next, r), nil
}

// violations combines the responses of the gateways, which are keyed by node name.
func violations(responses map[string]response, rule, effect string) []safety.Violation {
	var shared []string
	for _, r := range responses {
		shared = append(shared, r.Shared...)
	}
	// A source port would make every retry look like a new reason.
	sourceAddress := regexp.MustCompile(`\S+:\d+->`)
	nodes := map[string][]string{}
	for _, node := range slices.Sorted(maps.Keys(responses)) {
		for _, f := range responses[node].Faults {
			if text := sourceAddress.ReplaceAllString(f.Text, ""); !slices.Contains(shared, f.Need) {
				nodes[text] = slices.Compact(append(nodes[text], node))
			}
		}
	}
	if len(nodes) == 0 {
		return nil
	}
	var texts []string
	for _, text := range slices.Sorted(maps.Keys(nodes)) {
		texts = append(texts, "On "+firstFew(nodes[text], ", ")+", "+text)
	}
	const format = "the plan would %s. %s. To skip this check, use plan apply with --bypass %s"
	return []safety.Violation{{Rule: rule, Text: fmt.Sprintf(format, effect, firstFew(texts, ". "), rule)}}
}

func firstFew(all []string, separator string) string {
	if more := len(all) - maxListed; more > 0 {
		return fmt.Sprintf("%s (and %d more)", strings.Join(all[:maxListed], separator), more)
	}
	return strings.Join(all, separator)
}
