package route53

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"meridian/configs/importing"
)

// healthCheck has the fields of a HealthCheckConfig.
type healthCheck struct {
	Type, IPAddress, FullyQualifiedDomainName string
	ResourcePath, SearchString                string
	Port, RequestInterval, FailureThreshold   int
	Inverted, Disabled                        bool
	EnableSNI                                 *bool
	ChildHealthChecks                         []string
	HealthThreshold                           *int

	// These fields are known, but do not affect the translation.
	MeasureLatency, Regions, AlarmIdentifier, InsufficientDataHealthStatus, RoutingControlArn any

	id  string
	at  position
	err error
}

// indexChecks indexes the health checks by ID, and reports those that no record uses.
func (t *translator) indexChecks(l *Listing) {
	t.checks = map[string]*healthCheck{}
	for _, c := range l.checks {
		if first := t.checks[c.id]; first == nil {
			t.checks[c.id] = &c
		} else if c.at = first.at; !reflect.DeepEqual(first, &c) { //nolint:govet // the errors hold only text
			first.err = errors.New("it is listed twice with different settings")
		}
	}
	used := map[string]bool{}
	for i := range l.Sets {
		if c := t.checks[l.Sets[i].HealthCheckID]; c != nil {
			used[c.id] = true
			for _, child := range c.ChildHealthChecks {
				used[child] = true
			}
		}
	}
	for i := range l.checks {
		if c := &l.checks[i]; !used[c.id] {
			t.Ignored = append(t.Ignored, importing.Note{File: c.at.file, Path: c.at.path, Message: fmt.Sprintf("no record in this zone uses health check %q", c.id)})
		}
	}
}

// lose records that a source of health is not imported, which makes the import incomplete.
func (g *Group) lose(what string) {
	if !slices.Contains(g.lostChecks, what) {
		g.lostChecks = append(g.lostChecks, what)
	}
}

func (g *Group) loseCheck(id, why string) {
	g.Approximate("health check %q is not imported and counts as healthy (%s)", id, why)
	g.lose(fmt.Sprintf("health check %q", id))
}

// withCheck applies a health check to an endpoint that has no probes.
// A disabled check leaves the endpoint always healthy, or disables it if the check is also inverted. A check
// that is missing from the input or has an unknown type counts as healthy, and makes the import incomplete.
func (t *translator) withCheck(g *Group, e endpoint, id string, isChild bool) endpoint {
	switch c := t.checks[id]; {
	case c == nil:
		g.loseCheck(id, "it is not in the input; give import route53 the output of aws route53 list-health-checks")
	case c.err != nil:
		g.loseCheck(id, c.err.Error())
	case c.Disabled && c.Inverted:
		g.Approximate("health check %q is disabled and inverted, so its endpoint is disabled if there is another", id)
		e.disabled = true
	case c.Disabled:
		g.Approximate("health check %q is disabled, so its endpoint is not probed", id)
	case c.Inverted:
		g.loseCheck(id, "probes cannot be inverted")
	case c.Type == "CALCULATED" && !isChild:
		return t.withCalculated(g, e, c)
	case c.Type == "RECOVERY_CONTROL":
		g.loseCheck(id, "the state of a RECOVERY_CONTROL check is not exported; use meridian endpoint disable instead")
	case !slices.Contains([]string{"HTTP", "HTTPS", "HTTP_STR_MATCH", "HTTPS_STR_MATCH", "TCP"}, c.Type):
		g.loseCheck(id, fmt.Sprintf("the type %q has no equivalent", c.Type))
	case c.IPAddress+c.FullyQualifiedDomainName == "":
		g.loseCheck(id, "it has neither an IPAddress nor a FullyQualifiedDomainName")
	default:
		return e.withProbe(c.probe(g))
	}
	return e
}

// withCalculated nests a copy of the endpoint for each child check, and requires enough healthy ones.
// A multivalue answer record cannot be nested, so its check is imported only if it has a single child.
func (t *translator) withCalculated(g *Group, e endpoint, c *healthCheck) endpoint {
	switch n := len(c.ChildHealthChecks); {
	case c.HealthThreshold == nil:
		g.loseCheck(c.id, "it has no HealthThreshold")
	case *c.HealthThreshold <= 0:
		g.Approximate("health check %q has a threshold of 0, so its endpoint is not probed", c.id)
	case *c.HealthThreshold > n:
		g.Approximate("health check %q can never reach its threshold, so its endpoint is disabled if there is another", c.id)
		e.disabled = true
	case n == 1:
		return t.withCheck(g, e, c.ChildHealthChecks[0], true)
	case g.policy == multivalue:
		g.loseCheck(c.id, "a MultiValue profile cannot combine the children of a CALCULATED check")
	case n*e.summarize().targets > maxTargets:
		g.loseCheck(c.id, "it has too many children")
	default:
		var copies []endpoint
		for _, id := range c.ChildHealthChecks {
			copies = append(copies, t.withCheck(g, e.named(id), id, true))
		}
		return firstOf(e.name, *c.HealthThreshold, copies...)
	}
	return e
}

// probe returns the monitorConfig of a check that connects to a server.
// Like Route 53, the probe accepts status 200 to 399, any certificate and old TLS versions.
// It keeps the check's host, port, path, interval and threshold. Unless the check searches the body, the probe
// ignores the rest of the response.
// A search covers the first 64 KiB of the body, whereas Route 53 searches 5,120 bytes.
func (c *healthCheck) probe(g *Group) (m importing.Table) {
	protocol, searches := strings.CutSuffix(c.Type, "_STR_MATCH")
	interval, threshold, timeout, usualPort := cmp.Or(c.RequestInterval, 30), cmp.Or(c.FailureThreshold, 3), 10, 80
	domain := strings.ToLower(strings.TrimSuffix(c.FullyQualifiedDomainName, "."))
	if protocol == "HTTPS" {
		usualPort = 443
	}
	port := cmp.Or(c.Port, usualPort)
	m.Set("protocol", protocol)
	m.Set("host", cmp.Or(c.IPAddress, domain))
	m.Set("port", port)
	if protocol != "TCP" {
		timeout = 6
		m.Set("path", "/"+strings.TrimPrefix(c.ResourcePath, "/"))
		m.Set("expectedStatusCodeRanges", json.RawMessage(`[{"min":200,"max":399}]`))
		if host := domain; host != "" {
			if port != usualPort {
				host = net.JoinHostPort(host, strconv.Itoa(port))
			}
			m.Set("customHeaders", []map[string]string{{"name": "Host", "value": host}})
		}
	}
	if searches {
		timeout = 8
		m.Set("expectedBody", map[string]string{"contains": c.SearchString})
		g.Approximate("health check %q searches the first 64 KiB of the body instead of 5,120 bytes", c.id)
	} else if protocol != "TCP" {
		m.Set("statusOnly", true)
	}
	if protocol == "HTTPS" {
		m.Set("tls", map[string]bool{"validateCertificateChain": false, "allowLegacy": true})
		if c.EnableSNI != nil && !*c.EnableSNI && domain != "" {
			g.Approximate("health check %q sends the server name, although EnableSNI is false", c.id)
		}
	}
	m.Set("intervalInSeconds", interval)
	m.Set("timeoutInSeconds", min(timeout, interval))
	m.Set("toleratedNumberOfFailures", threshold-1)
	m.Set("rise", threshold)
	m.Set("holdDown", "0s")
	return m
}
