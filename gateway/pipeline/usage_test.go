package pipeline

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"meridian/gateway/backend"
	"meridian/gateway/policy"
	"meridian/gateway/policy/expr"
)

// regionalStage returns a gateway in the location "us" of a service that is also
// in "eu" and "jp". There is one pool for each location, pool-us and so on, with
// one member that has the name of the location.
func regionalStage(t *testing.T, located bool) *stage {
	s := newStage(t)
	for _, id := range []string{"us", "eu", "jp"} {
		s.backend(id, says(http.StatusOK, id), func(b *backend.Backend) {
			if located {
				b.Region = id
			}
		})
		s.config.Backends.Pools = append(s.config.Backends.Pools, backend.Pool{Name: "Pool-" + id, HealthOfLocation: true, Members: []backend.Member{{Backend: id}}})
		d := expr.Deployment{Region: strings.ToUpper(id), GatewayID: id}
		if id == "us" {
			s.config.Deployment = d
		} else {
			s.config.Others = append(s.config.Others, Site{Deployment: d})
		}
	}
	return s
}

// healthyWithout reports the health of the gateway after the probes of some
// backends have failed for longer than shareFor.
func (s *stage) healthyWithout(failing ...string) bool {
	results := map[string]backend.Probe{}
	for _, name := range failing {
		results[name] = backend.Probe{Failing: true}
	}
	s.BackendState().Probed(results)
	now := time.Now()
	s.Observe(now)
	s.Observe(now.Add(shareFor))
	return s.Healthy()
}

// judgedBy lists the backends whose failure makes the gateway unhealthy, and
// checks that it recovers without traffic.
func (s *stage) judgedBy() string {
	s.t.Helper()
	var out []string
	for _, id := range []string{"us", "eu", "jp"} {
		if !s.healthyWithout(id) {
			out = append(out, id)
		}
		if !s.healthyWithout() {
			s.t.Errorf("the gateway did not recover after %s did", id)
		}
	}
	return strings.Join(out, " ")
}

func usePool(id string) string { return `<set-backend-service backend-id="pool-` + id + `"/>` }

func whenThen(condition, then string) string {
	return fmt.Sprintf(`<when condition="@(%s)">%s</when>`, condition, then)
}

func inboundOf(elements ...string) string {
	return "<policies><inbound>" + strings.Join(elements, "") + "</inbound></policies>"
}

func chooseOf(branches ...string) string {
	return "<choose>" + strings.Join(branches, "") + "</choose>"
}

const (
	inUS      = `context.Deployment.Region == "US"`
	inEU      = `context.Deployment.Region == "EU"`
	hasHeader = `context.Request.Headers.ContainsKey("X-EU")`
)

func TestHealthFollowsPolicies(t *testing.T) {
	byRegion := chooseOf(whenThen(inEU, usePool("eu")), whenThen(inUS, usePool("us")), "<otherwise>"+usePool("jp")+"</otherwise>")
	fromRequest := `<set-backend-service backend-id="@("pool-" + context.Request.Url.Host)"/>`
	for _, test := range []struct {
		name, policy string
		located      bool
		want         string
	}{
		{"no policy", inboundOf(), false, "jp"},
		{"choose on the region", inboundOf(byRegion), false, "us"},
		{"no branch for this region", inboundOf(chooseOf(whenThen(inEU, usePool("eu")))), false, "jp"},
		{"assigned to a pool in another region", inboundOf(chooseOf(whenThen(inUS, usePool("eu")))), true, "eu"},
		{"computed id", inboundOf(`<set-backend-service backend-id="@("POOL-" + context.Deployment.GatewayId)"/>`), false, "us"},
		{"through a variable", inboundOf(`<set-variable name="r" value="@(context.Deployment.Region.ToLower())"/>`,
			`<set-variable name="ip" value="@(context.Request.IpAddress)"/>`,
			`<set-backend-service backend-id="@($"pool-{context.Variables["r"]}")"/>`), false, "us"},
		{"replaced later", inboundOf(usePool("eu"), usePool("us")), false, "us"},
		{"after a guard", inboundOf(chooseOf(whenThen(hasHeader, usePool("eu")+"<return-response/>")), byRegion), false, "us"},
		{"request and region", inboundOf(chooseOf(whenThen(hasHeader+" && "+inEU, usePool("eu")), whenThen(hasHeader+" && "+inUS, usePool("us")))), false, "us"},
		{"request or region", inboundOf(chooseOf(whenThen(hasHeader+" || "+inUS, usePool("us")))), false, "us"},
		{"header override", inboundOf(byRegion, chooseOf(whenThen(hasHeader, usePool("eu")))), false, "us"},
		{"variable that depends on the request", inboundOf(`<set-variable name="p" value="pool-eu"/>`,
			chooseOf(whenThen(hasHeader, `<set-variable name="p" value="pool-us"/>`)),
			`<set-backend-service backend-id="@((string)context.Variables["p"])"/>`), true, "us"},
		{"random", inboundOf(chooseOf(whenThen("new Random().Next(2) == 0", usePool("us")))), true, "us"},
		{"caught exception", inboundOf(`<set-backend-service backend-id="@{ try { return context.Request.Method; } catch (Exception) { return "pool-eu"; } }"/>`), true, "us"},
		{"id from the request", inboundOf(fromRequest), true, "us"},
		{"id from the request, no regions", inboundOf(fromRequest), false, ""},
		{"base-url", inboundOf(`<set-backend-service base-url="http://192.0.2.1"/>`), false, ""},
		{"fallback in a retry", `<policies><inbound>` + byRegion + `</inbound><backend><retry condition="@(context.Response.StatusCode == 503)" count="1" interval="0">` +
			chooseOf(whenThen("context.Response != null && context.Response.StatusCode == 503", usePool("eu"))) + `<forward-request/></retry></backend></policies>`, false, "us"},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := regionalStage(t, test.located)
			s.config.APIs = []API{{Name: "a", Backend: "pool-jp", Program: program(t, test.policy)}}
			s.apply()
			if got := s.judgedBy(); got != test.want {
				t.Errorf("got a gateway judged by %q, want %q", got, test.want)
			}
		})
	}
}

func TestHealthFollowsScopesAndListeners(t *testing.T) {
	read := func(scope policy.Scope, text string) *policy.Tree {
		fragments := map[string]policy.Document{"route": {Text: []byte("<fragment>" + chooseOf(whenThen(inUS, usePool("us"))) + "</fragment>")}}
		tree, problems := policy.Read(policy.Document{Text: []byte(text)}, scope, policy.Options{Fragments: fragments})
		if tree == nil {
			t.Fatal(problems)
		}
		return tree
	}
	global := read(policy.ScopeGlobal, inboundOf(`<include-fragment fragment-id="route"/>`))
	operation := func(text string) []API {
		return []API{{Name: "a", Backend: "pool-jp", Operations: []Operation{{
			Name: "get", Method: "GET", URLTemplate: "/", Program: policy.Link(global, read(policy.ScopeOperation, text)),
		}}}}
	}
	perRegion := []API{{Name: "us", Path: "us", Backend: "pool-us"}, {Name: "eu", Path: "eu", Backend: "pool-eu"}}
	for _, test := range []struct {
		name     string
		apis     []API
		listened []string
		want     string
	}{
		{"unused pools", nil, nil, ""},
		{"outer scope and fragment", operation(inboundOf("<base/>")), nil, "us"},
		{"outer scope left out", operation(inboundOf()), nil, "jp"},
		{"listener of this location", nil, []string{"pool-eu"}, "eu"},
		{"one API for each region", perRegion, nil, "us"},
		{"only a pool in another region", perRegion[1:], nil, "eu"},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := regionalStage(t, true)
			s.config.APIs, s.config.Listened = test.apis, test.listened
			s.apply()
			if got := s.judgedBy(); got != test.want {
				t.Errorf("got a gateway judged by %q, want %q", got, test.want)
			}
		})
	}
}

// If the plan does not show which pool a gateway uses, its traffic does. A stray
// request does not count, and the result remains while there is no traffic.
func TestHealthFollowsTraffic(t *testing.T) {
	s := regionalStage(t, false)
	s.config.APIs = []API{{Name: "a", Program: program(t, inboundOf(`<set-backend-service backend-id="@("pool-" + context.Request.Url.Query.GetValueOrDefault("to"))"/>`))}}
	s.apply()
	for range 20 {
		s.ask("GET", "/?to=us", "")
	}
	s.ask("GET", "/?to=eu", "")
	for range 2 {
		if got := s.judgedBy(); got != "us" {
			t.Errorf("got a gateway judged by %q, want us", got)
		}
		s.apply()
	}
}
