//go:build linux

package access

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers/legacy"
	"github.com/google/go-cmp/cmp"

	"meridian/admin/api"
	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// foreignRequests has requests for the objects of shop or the cluster, as "METHOD path body".
// All must be refused. A GET that needs no parameters does not have to be listed.
const foreignRequests = `GET /v1/autoscale/westus2
PUT /v1/bgp/speaker {"routes":{}}
PUT /v1/autoscale/westus2/units {"units":2}
GET /v1/backends/shop-app
PATCH /v1/backends/SHOP-app {"disabled":true}
PATCH /v1/backends/pay-app {"disabled":true,"reason":"test","bypass":["stored"]}
POST /v1/backup
GET /debug/pprof/heap
POST /v1/breakers/shop-app/reset {}
POST /v1/breakers/shop-app/trip {"for":"1m","reason":"test"}
POST /v1/cache/purge {"api":"shop"}
POST /v1/cache/purge {"all":true}
POST /v1/cache/purge {"path":"/*"}
GET /v1/certificates/shop.gtm.test
POST /v1/certificates/shop.gtm.test/renew
POST /v1/certificates/shop.gtm.test/revoke
GET /v1/changes/CHANGE
POST /v1/cluster/keys {"do":"rotate"}
POST /v1/dnssec/ds {"key":7}
POST /v1/dnssec/keys {"keys":[{"public":"a","private":"Yg=="}]}
POST /v1/dnssec/rollover {"zone":"gtm.test"}
POST /v1/dnssec/rollover/cancel {"zone":"gtm.test"}
POST /v1/drills {"location":"westus2","for":"1m"}
GET /v1/drills/DRILL
POST /v1/drills/DRILL/abort
GET /v1/drills/DRILL/report
POST /v1/drills {"playbook":"leave-us"}
POST /v1/drills {"playbook":"leave-us","profile":"pay"}
POST /v1/playbooks/leave-us/failover {"reason":"test"}
GET /v1/drills/RUN
GET /v1/drills/RUN/report
POST /v1/drills/RUN/continue {"action":"approve"}
POST /v1/drills/RUN/abort
DELETE /v1/freeze
POST /v1/freeze {"for":"1m","reason":"test"}
POST /v1/health/shop%2Fdead/probe
POST /v1/health/shop%2Fdead/release
POST /v1/httpreq/cleanup {"fqdn":"_acme-challenge.shop.gtm.test.","value":"t"}
POST /v1/httpreq/present {"fqdn":"_acme-challenge.shop.gtm.test.","value":"t"}
POST /v1/latency/reset
POST /v1/latency/samples DE,westus2,150
GET /v1/listeners/shop
POST /v1/locations {"name":"Brazil South"}
DELETE /v1/locations/westeurope
GET /v1/locations/westeurope
PATCH /v1/locations/westus2 {"disableGateway":true}
PUT /v1/locations/westus2/sku {"capacity":2}
POST /v1/management/promote {"node":"n2","reason":"test"}
DELETE /v1/nodes/n1
POST /v1/nodes/n1/discard {}
POST /v1/notifications/shop/test
GET /v1/places?profile=shop
GET /v1/report
GET /v1/report?profile=shop
GET /v1/traffic
GET /v1/traffic?profile=shop
PUT /v1/plan {"plan":PLAN}
PUT /v1/plan?dryRun=true {"plan":PLAN}
POST /v1/plan/check PLAN
POST /v1/plan/dismiss {"version":"1"}
POST /v1/plan/compare PLAN
POST /v1/plan/rollback {"to":"1","reason":"test","bypass":["lockout"]}
POST /v1/plan/undo {"change":"1","reason":"test","bypass":["lockout"]}
GET /v1/profiles/shop
PATCH /v1/profiles/shop {"profileStatus":"Disabled"}
PATCH /v1/profiles/shop/activation {"location":"westus2"}
PUT /v1/profiles/shop/maintenance {"for":"5m","reason":"test"}
DELETE /v1/profiles/shop/maintenance
POST /v1/profiles/shop/switchover {"location":"westus2"}
POST /v1/profiles/shop/release {"location":"westus2"}
PATCH /v1/profiles/shop/endpoints/us {"endpointStatus":"Disabled"}
DELETE /v1/records/_acme-challenge.shop.gtm.test
PUT /v1/records/_acme-challenge.shop.gtm.test {"text":"t"}
POST /v1/request {"url":"http://shop.gtm.test/"}
GET /v1/resolve?name=shop&explain=true
GET /v1/resolve?name=shop&explain=true&at=NOW
DELETE /v1/secrets/shop-key
PUT /v1/secrets/shop-key {"value":"eA=="}
POST /v1/secrets/shop-key/rotate
POST /v1/secrets/shop-key/rollback
DELETE /v1/sessions/shop@example.com
DELETE /v1/sessions/*
POST /v1/simulate {"disable":["westus2"]}
POST /v1/simulate {"endpoints":[{"profile":"shop","endpoint":"us","state":"down"}]}
POST /v1/simulate {"plan":PLAN}
GET /v1/steering?profile=shop
PATCH /v1/steering {"stopped":true}
PATCH /v1/steering/shop {"stopped":true}
PUT /v1/steering/shop/reports/westus2 {"errors":1}
POST /v1/subscriptions {"name":"new","scope":"/apis/shop"}
DELETE /v1/subscriptions/shop
GET /v1/subscriptions/shop
PATCH /v1/subscriptions/shop {"state":"cancelled"}
POST /v1/subscriptions/shop/rotate {"key":"secondary"}
POST /v1/subscriptions/shop/suspend
PATCH /v1/targets/shop%2Fdead {"verdict":"up"}
POST /v1/drills {"location":"westus2","for":"1m","profile":"shop"}
POST /v1/drills {"location":"westus2","for":"1m","profile":"pay","force":true}
PATCH /v1/profiles/shop.gtm.test/locations/westus2 {"disableGateway":true}
POST /v1/simulate {"disable":["westus2"],"profile":"shop"}
GET /v1/plan/profiles/shop/endpoints
GET /v1/plan/backends/shop-pool/members
POST /v1/plan/edit {"changes":[{"action":"update","kind":"api","name":"shop"}]}
POST /v1/plan/edit {"changes":[{"action":"update","kind":"api","name":"pay","set":[{"key":"backend","value":"shop-app"}]}]}
PUT /v1/plan/apis/new {"hosts":["shop.gtm.test"],"path":"/login","backend":"pay-app"}
PUT /v1/plan/apis/new?dryRun=true {"hosts":["pay.gtm.test","www.example.com"],"path":"/new","backend":"pay-app"}
POST /v1/tokens {"name":"new","role":"admin"}
DELETE /v1/tokens/shop
POST /v1/zone/check`

const teamPlaybook = `
playbooks: [{name: leave-us, from: westus2, steps: [{approve: Is shop ready}, {move: [pay]}]}]
`

// foreignResources returns requests that read, replace and delete a resource of each kind.
func foreignResources() (lines string) {
	for path, body := range map[string]string{
		"profiles/shop":                       `{"trafficRoutingMethod":"Priority","endpoints":[{"name":"us","location":"westus2"}]}`,
		"profiles/shop/endpoints/eu":          `{"location":"westeurope","endpointStatus":"Disabled"}`,
		"locations/westeurope":                `{"disableGateway":true}`,
		"recordSets/shop-info:TXT":            `{"values":["changed"]}`,
		"backends/shop-app":                   `{"url":"http://127.0.0.1:1"}`,
		"backends/shop-pool/members/shop-app": `{"priority":2}`,
		"apis/shop":                           `{"hosts":["pay.gtm.test"],"path":"/taken","backend":"pay-app"}`,
		"hostnames/shop.example.com":          `{"dns":"cname","profile":"pay"}`,
		"nameServers/ns2.gtm.test":            `{"addresses":["127.0.0.1"]}`,
	} {
		lines += fmt.Sprintf("\nGET /v1/plan/%[1]s\nPUT /v1/plan/%[1]s %[2]s\nDELETE /v1/plan/%[1]s", path, body)
	}
	return lines
}

func adminRequest(t *testing.T, r *harness.Region, token, method, path, body string) *http.Request {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), harness.StartTime)
	t.Cleanup(cancel)
	req, err := http.NewRequestWithContext(ctx, method, "http://"+r.AdminAddress()+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Close = true
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	if strings.HasPrefix(body, "{") {
		req.Header.Set("Content-Type", "application/json")
	} else if body != "" {
		req.Header.Set("Content-Type", "text/csv")
	}
	return req
}

func exchangeAdmin(t *testing.T, req *http.Request) (status int, body string) {
	t.Helper()
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(data)
}

// TestEveryRouteWithAnotherTeamsToken calls all operations of the OpenAPI document with the
// token of pay, a session and an identity token, while shop has objects, overrides, problems and a drill.
// A playbook is waiting for approval. It is not the team's, although it moves only pay.
func TestEveryRouteWithAnotherTeamsToken(t *testing.T) {
	harness.Parallel(t)
	for kind, caller := range map[string]string{"token": "token:team", "session": alice, "pipeline": pipeline} {
		t.Run(kind, func(t *testing.T) {
			harness.Parallel(t)
			checkEveryRoute(t, caller)
		})
	}
}

func checkEveryRoute(t *testing.T, caller string) {
	issuer := startFakeIssuer(t)
	c, token := startTeams(t, issuer.accessSection("pay"), teamPlaybook)
	r := c.Regions[1]
	issuer.session(t, r, tokenClaims{"sub": "shop", "email": "shop@example.com"})
	logoutStatus := http.StatusNotFound
	switch caller {
	case alice:
		token, logoutStatus = issuer.session(t, r, nil), http.StatusOK
	case pipeline:
		token = issuer.token()
	}
	root := r.NewToken(t, "root", "admin")
	asRoot := func(method, path, body string) string {
		t.Helper()
		status, out := exchangeAdmin(t, adminRequest(t, r, root, method, path, body))
		if status/100 != 2 {
			t.Fatalf("%s %s: got %d %s", method, path, status, out)
		}
		return out
	}
	r.NewToken(t, "shop", "admin", "shop")
	asRoot("PUT", "/v1/secrets/shop-key", `{"value":"c2hvcA=="}`)
	asRoot("PUT", "/v1/records/_acme-challenge.shop.gtm.test", `{"text":"t"}`)
	asRoot("POST", "/v1/subscriptions", `{"name":"shop","scope":"/apis/shop"}`)
	drill := r.StartDrill(t, api.DrillOrder{Location: "westeurope", For: "10m", Force: true, Profile: "shop"})
	run := r.StartDrill(t, api.DrillOrder{Playbook: "leave-us", Force: true})
	hosttest.Eventually(t, harness.StartTime, "a step that waits", func() (bool, string) {
		d, err := r.API.Drill(t.Context(), run)
		return err == nil && d.Playbook.State == api.RunWaiting, fmt.Sprint(d.Playbook, err)
	})
	var change api.Change
	if err := json.Unmarshal([]byte(asRoot("POST", "/v1/breakers/shop-app/trip", `{"for":"1h","reason":"test"}`)), &change); err != nil {
		t.Fatal(err)
	}
	r.Event(t, "target_down")
	state := func() (out []string) {
		for path := range strings.FieldsSeq("plan/document secrets tokens records subscriptions freeze sessions") {
			out = append(out, asRoot("GET", "/v1/"+path, ""))
		}
		changes, err := r.API.Changes(t.Context(), 1000)
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range changes.Changes {
			out = append(out, c.ID)
		}
		return out
	}
	before := state()

	doc, err := openapi3.NewLoader().LoadFromData([]byte(asRoot("GET", "/openapi.json", "")))
	if err != nil {
		t.Fatal(err)
	}
	router, err := legacy.NewRouter(doc)
	if err != nil {
		t.Fatal(err)
	}
	called := map[string]bool{}
	call := func(method, path, body string) (int, string) {
		req := adminRequest(t, r, token, method, path, body)
		lookup := req.Clone(t.Context())
		lookup.URL.Path = req.URL.EscapedPath()
		route, params, err := router.FindRoute(lookup)
		if err == nil {
			called[route.Operation.OperationID] = true
			err = openapi3filter.ValidateRequest(t.Context(), &openapi3filter.RequestValidationInput{
				Request: req, PathParams: params, Route: route,
				Options: &openapi3filter.Options{AuthenticationFunc: openapi3filter.NoopAuthenticationFunc, SkipSettingDefaults: true},
			})
		}
		if err != nil {
			t.Errorf("%s %s is not a valid request: %v", method, path, err)
		}
		return exchangeAdmin(t, req)
	}
	refused := func(status int, body string) bool {
		return status == http.StatusForbidden && strings.Contains(body, "is limited to pay")
	}
	fill := strings.NewReplacer("NOW", time.Now().UTC().Format(time.RFC3339Nano), "CHANGE", url.PathEscape(change.ID), "DRILL", drill, "RUN", run, "PLAN", fmt.Sprintf(`{"document":%q}`, c.Service()))
	for line := range strings.SplitSeq(fill.Replace(foreignRequests+foreignResources()), "\n") {
		f := append(strings.SplitN(line, " ", 3), "")
		if status, body := call(f[0], f[1], f[2]); !refused(status, body) {
			t.Errorf("%.200s: got %d %s, want a refusal", line, status, body)
		}
	}
	if status, body := call("GET", "/readyz/bgp/meridian_none", ""); status != http.StatusNotFound {
		t.Errorf("checking an unknown BGP route, which is open to all: got %d %s, want 404", status, body)
	}
	redirect := `"redirectUri":"` + cliRedirectURI + `"`
	for line, want := range map[string]int{ // these concern only the caller
		"POST /v1/login {" + redirect + "}":                           http.StatusOK,
		"POST /v1/login/finish {" + redirect + `,"verifier":"other"}`: http.StatusUnauthorized,
		"DELETE /v1/caller/session?dryRun=true":                       logoutStatus,
		"GET /v1/login/proof?session=1&nonce=1":                       http.StatusOK,
	} {
		f := append(strings.SplitN(line, " ", 3), "")
		if status, body := call(f[0], f[1], f[2]); status != want || strings.Contains(body, "shop") {
			t.Errorf("%s: got %d %s, want %d and nothing about shop", line, status, body, want)
		}
	}
	for path, item := range doc.Paths.Map() {
		for method, op := range item.Operations() {
			access := op.Extensions["x-meridian-limited-token"]
			switch {
			case access == nil:
				t.Errorf("%s does not document its use by limited tokens", op.OperationID)
			case called[op.OperationID]:
			case method != "GET" || strings.Contains(path, "{"):
				t.Errorf("foreignRequests has no request for %s %s", method, path)
			default:
				status, body := call(method, strings.Replace(path, "/geo", "/geo?address=192.0.2.1", 1), "")
				clean := status == http.StatusOK && (!strings.Contains(body, "shop") || path == "/openapi.json") // its examples use that name
				if access == "denied" && !refused(status, body) || access != "denied" && !clean {
					t.Errorf("GET %s is %s, but got %d %s", path, access, status, body)
				}
				if strings.Contains(body, run) || path == "/v1/drills" && strings.Contains(body, "leave-us") {
					t.Errorf("GET %s shows the playbook: %s", path, body)
				}
				if access == "filtered" && asRoot(method, path, "") == body {
					t.Errorf("GET %s returns the same as for an unrestricted token", path)
				}
			}
		}
	}
	t.Logf("called %d operations", len(called))
	if diff := cmp.Diff(before, state()); diff != "" {
		t.Errorf("the state has changed (-before +after):\n%s", diff)
	}
	entry := `"principal":"` + caller + `","role":"admin","profiles":["pay"]`
	if log := asRoot("GET", "/v1/audit", ""); !strings.Contains(log, entry) {
		t.Errorf("the audit log does not record the limit: %s", log)
	}

	t.Run("event stream of a dashboard session", func(t *testing.T) {
		jar, _ := cookiejar.New(nil)
		browser := &http.Client{Jar: jar}
		page, err := browser.PostForm("http://"+r.AdminAddress()+"/login", url.Values{"token": {token}})
		if err != nil {
			t.Fatal(err)
		}
		page.Body.Close()
		req := adminRequest(t, r, "", "GET", "/v1/events", "")
		req.Header.Set("Accept", "text/event-stream")
		if api.IsSession(token) {
			req.Header.Set("Authorization", "Bearer "+token) // as the page does
		}
		stream, err := browser.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer stream.Body.Close()
		asRoot("PATCH", "/v1/profiles/shop", `{"profileStatus":"Disabled"}`)
		asRoot("PATCH", "/v1/backends/pay-app", `{"disabled":true}`)
		for lines := bufio.NewScanner(stream.Body); !strings.Contains(lines.Text(), "pay-app"); {
			if !lines.Scan() || strings.Contains(lines.Text(), "shop") {
				t.Fatalf("got %q and error %v, want only the events of pay", lines.Text(), lines.Err())
			}
		}
	})
	t.Run("replay for a replaced token", func(t *testing.T) {
		var got []int
		for _, profiles := range [][]string{nil, {"pay"}} {
			req := adminRequest(t, r, r.NewToken(t, "ci", "admin", profiles...), "PUT", "/v1/plan/hostnames/shop.example.org", `{"dns":"cname"}`)
			req.Header.Set("Idempotency-Key", "same")
			status, _ := exchangeAdmin(t, req)
			got = append(got, status)
			asRoot("DELETE", "/v1/tokens/ci", "")
		}
		if want := []int{200, 403}; !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}
