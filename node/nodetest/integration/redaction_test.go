package integration

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/internal/filewatch"
	"meridian/internal/testing/certtest"
	"meridian/node"
	"meridian/node/base"
	"meridian/node/report/notify"
)

// marker is part of every secret in these tests. Its length is a multiple of three, so that its
// base64 encoding can be searched for too.
const marker = "k7Hq2ZrT9wLm"

// echoServer fails every request, and repeats it in the response, as debugging pages do.
type echoServer struct {
	*httptest.Server
	received syncedBuffer
}

func newEchoServer(t *testing.T) *echoServer {
	s := &echoServer{}
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		dump, _ := httputil.DumpRequest(r, true)
		s.received.Write(dump)
		w.Header().Set("X-Echo", r.RequestURI+" "+r.Header.Get("Authorization"))
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusBadRequest)
		text := r.RequestURI + " " + r.Header.Get("Authorization") + " " + string(dump[bytes.Index(dump, []byte("\r\n\r\n"))+4:])
		json.NewEncoder(w).Encode(map[string]string{"status": "error", "error": text, "error_description": text})
	}))
	t.Cleanup(s.Close)
	return s
}

// startRawEcho starts a server that responds to any protocol with an error line that repeats the
// request. Clients quote such a line in their own errors.
func startRawEcho(t *testing.T) (address string) {
	l := must[net.Listener](t)(net.Listen("tcp", "127.0.0.1:0"))
	var served sync.WaitGroup
	served.Go(func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			served.Go(func() {
				defer c.Close()
				c.SetDeadline(time.Now().Add(time.Second))
				request := make([]byte, 4096)
				for n, err := c.Read(request); err == nil; n, err = c.Read(request) {
					fmt.Fprintf(c, "-ERR_%s\r\n", bytes.Join(bytes.Fields(request[:n]), []byte("_")))
				}
			})
		}
	})
	t.Cleanup(func() { l.Close(); served.Wait() })
	return l.Addr().String()
}

// outputs collects everything that a node shows, by its source.
type outputs struct {
	t    *testing.T
	node *gatewayNode
	seen map[string]string
}

// call sends a request to the admin API, and returns the response.
func (o *outputs) call(method, path string, body any) string {
	o.t.Helper()
	var payload io.Reader
	if body != nil {
		payload = bytes.NewReader(must[[]byte](o.t)(json.Marshal(body)))
	}
	r := must[*http.Request](o.t)(http.NewRequestWithContext(o.t.Context(), method, "http://"+o.node.AdminAddr()+path, payload))
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("If-Match", "*")
	resp := must[*http.Response](o.t)(o.node.client.Do(r))
	defer resp.Body.Close()
	text := string(must[[]byte](o.t)(io.ReadAll(resp.Body)))
	o.seen[method+" "+path] += text
	return text
}

// readAPI calls every GET route, with each of the names in place of its parameters.
func (o *outputs) readAPI(names ...string) {
	var spec struct{ Paths map[string]map[string]any }
	get(o.t, o.node.Node, http.MethodGet, "/openapi.json", &spec)
	for path, methods := range spec.Paths {
		if methods["get"] == nil || strings.Contains(path, "pprof") {
			continue
		}
		var paths []string
		for _, name := range names {
			paths = append(paths, regexp.MustCompile(`\{.*?\}`).ReplaceAllString(path, name))
		}
		for _, p := range slices.Compact(paths) {
			o.call(http.MethodGet, p, nil)
		}
	}
}

// check stops the node, adds its log and its files, and reports every output that has the marker.
func (o *outputs) check() {
	o.t.Helper()
	if err := o.node.Shutdown(o.t.Context()); err != nil {
		o.t.Error(err)
	}
	o.seen["log"] = o.node.nodeDir.log.String()
	err := filepath.WalkDir(o.node.dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() && filepath.Ext(path) != ".secret" {
			o.seen[path] = string(must[[]byte](o.t)(os.ReadFile(path)))
		}
		return err
	})
	if err != nil {
		o.t.Error(err)
	}
	encoded := base64.StdEncoding.EncodeToString([]byte(marker))
	leak := regexp.MustCompile(`(?is).{0,150}(` + marker[:8] + `|` + encoded + `).{0,40}`)
	for _, source := range slices.Sorted(maps.Keys(o.seen)) {
		text := strings.ToLower(o.seen[source])
		if strings.Contains(text, strings.ToLower(marker[:8])) || strings.Contains(text, strings.ToLower(encoded)) {
			o.t.Errorf("%s shows a secret: %q", source, leak.FindString(o.seen[source]))
		}
	}
}

func (o *outputs) setSecrets(values map[string]string) {
	for name, value := range values {
		must[api.Change](o.t)(o.node.Declare.Secrets.SetSecret(o.t.Context(), name, []byte(value), operatorTerms()))
	}
}

// policyPlan returns a plan with one API for each inbound policy.
func policyPlan(document string, inbound map[string]string) api.Bundle {
	b := api.Bundle{Document: document + "apis:\n"}
	for _, name := range slices.Sorted(maps.Keys(inbound)) {
		b.Document += fmt.Sprintf("  - {name: %s, path: /%[1]s, backend: web, policies: {file: %[1]s.xml}}\n", name)
		text := "<policies><inbound>" + inbound[name] + "</inbound></policies>"
		b.Files = append(b.Files, api.File{Path: name + ".xml", Data: []byte(text)})
	}
	return b
}

// secretsDocument uses every key that takes a secret. ECHO and RAW are the servers that repeat requests.
const secretsDocument = head + `
locations: [{name: West US 2, primary: true, sku: {capacity: 1, maximum: 2}}]
namedValues: [{name: word, secret: word}, {name: address, secret: address}]
updates: [{key: acme, secret: base64}]
certificates: {directory: "https://RAW/acme", termsAgreed: true, hosts: [a.gtm.test], externalAccount: {keyId: a, secret: base64}}
clientCertificates: [{name: client, secret: certificate, passwordSecret: password}]
profiles:
  - name: shop
    trafficRoutingMethod: Priority
    monitorConfig:
      port: PORT
      customHeaders: [{name: X-Plain, value: shown}, {name: X-Word, value: "{{word}}"}]
      additionalChecks: [{protocol: TCP, port: PORT, send: "GET /{{word}} HTTP/1.0\r\n\r\n", expect: absent}]
    endpoints: [{name: a, target: 127.0.0.1}]
backends:
  - name: web
    url: "http://RAW"
    probe: {path: /health, interval: 1s, customHeaders: [{name: X-Word, value: "{{word}}"}]}
    credentials:
      authorization: {scheme: Bearer, secret: bearer}
      header: {x-a: [{secret: header}], x-b: ["{{word}}"]}
      query: {code: [{secret: query}]}
  - {name: proxied, url: "https://192.0.2.1", proxy: {url: "http://RAW", username: ann, secret: proxy}}
notifications:
  - {name: chat, type: Slack, secret: address}
  - {name: pager, type: PagerDuty, secret: pager, url: "http://ECHO/enqueue"}
  - {name: hook, type: Webhook, url: "http://RAW/{{word}}", secret: base64}
playbooks:
  - {name: leave, from: westus2, steps: [{call: {url: "http://ECHO/promote", secret: base64}}]}
autoscale:
  - name: gateways
    notifications: [{webhooks: [{serviceUri: "http://ECHO/{{word}}"}]}]
    profiles:
      - name: default
        capacity: {minimum: 1, maximum: 2}
        rules:
          - scaleAction: {direction: Increase}
            metricTrigger:
              prometheus: {url: "http://ECHO", query: up, authorization: {secret: bearer}}
              operator: GreaterThan
              threshold: 1
`

// secretPolicies use secrets where errors quote them.
func secretPolicies(replace *strings.Replacer) map[string]string {
	const jwt, send = `<validate-jwt header-name="Authorization"><openid-config url="%s"/>` +
		`<audiences><audience>a</audience></audiences></validate-jwt>`,
		`<send-request response-variable-name="r"><set-url>%s</set-url></send-request>`
	policies := map[string]string{
		"plain":    "",
		"proxied":  `<set-backend-service backend-id="proxied"/>`,
		"host":     `<set-backend-service base-url="http://{{word}}.partner.test"/>`,
		"path":     `<set-backend-service base-url="http://RAW/{{word}}"/>`,
		"id":       `<set-backend-service backend-id="@(context.Request.Method + "{{word}}")"/>`,
		"keys":     fmt.Sprintf(jwt, "http://ECHO/{{word}}/keys"),
		"keyhost":  fmt.Sprintf(jwt, "http://{{word}}.partner.test/keys"),
		"whole":    fmt.Sprintf(jwt, "{{address}}"),
		"send":     fmt.Sprintf(send, "http://RAW/{{word}}"),
		"sendhost": fmt.Sprintf(send, "http://{{word}}.partner.test/"),
		"parse":    `<set-variable name="n" value="@(int.Parse(context.Request.Method + "{{word}}"))"/>`,
		"trace":    `<trace source="test" severity="error"><message>{{word}}</message></trace>`,
		"identity": `<authentication-managed-identity resource="https://partner.test"/>`,
		"cache":    `<cache-lookup-value key="a" variable-name="v" caching-type="external"/>`,
	}
	for name, text := range policies {
		policies[name] = replace.Replace(text)
	}
	return policies
}

// TestSecretsAreNeverShown plants a marker in every place that takes a secret, makes whatever uses them
// fail, and searches all outputs and files of the node.
func TestSecretsAreNeverShown(t *testing.T) {
	t.Parallel()
	echo, raw, pager, collector := newEchoServer(t), startRawEcho(t), newEchoServer(t), newEchoServer(t)
	echoHost := echo.Listener.Addr().String()
	replace := strings.NewReplacer("ECHO", echoHost, "RAW", raw, "PORT", echoHost[strings.LastIndex(echoHost, ":")+1:])
	w := newNodeDir(t, head+"locations: [{name: West US 2, primary: true}]")
	w.write(t, "redis.secret", marker+"redis")
	w.write(t, "client.secret", marker+"client")
	lines := allowLoopback + replace.Replace(`, accessLog: {file: access.log}, cache: {redis: {address: "RAW", passwordFile: redis.secret}},
  identities: [{clientId: a, tokenUrl: "http://ECHO/token", clientSecretFile: client.secret,
    resources: ["https://partner.test"]}]`) + fmt.Sprintf(", tracing: {endpoint: %q}", collector.URL)
	s := startGatewayNode(t, w, lines, func(o *node.Options) {
		o.Config.PlanSource, o.Test.Notices = "api", notify.Timing{Startup: time.Millisecond, Batch: time.Millisecond}
	})
	o := &outputs{t, s, map[string]string{}}
	secrets := map[string]string{
		"address":     echo.URL + "/hooks/" + marker + "path?code=" + marker + "query",
		"base64":      base64.StdEncoding.EncodeToString([]byte(strings.Repeat(marker, 2))),
		"certificate": string(certtest.NewCA(t, "client").Bundle()),
	}
	for _, name := range []string{"word", "bearer", "header", "query", "proxy", "pager", "password"} {
		secrets[name] = marker + name
	}
	o.setSecrets(secrets)

	policies := secretPolicies(replace)
	document := strings.Replace(replace.Replace(secretsDocument), "notifications:\n",
		fmt.Sprintf("notifications:\n  - {name: reader, type: Webhook, url: %q}\n", pager.URL), 1)
	terms := operatorTerms()
	terms.Bypass = []string{catalogue.CheckLiveTraffic, catalogue.CheckDependencies}
	must[api.Change](t)(s.Declare.Plans.Editor.PutPlan(t.Context(), policyPlan(document, policies), "", terms))

	token := base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"RS256"}`)) + ".e30.AAAA"
	for name := range policies {
		r := must[*http.Request](t)(http.NewRequest(http.MethodGet, "http://"+s.Serve.Edge.GatewayAddrs()[0].String()+"/"+name, nil))
		r.Header.Set("Authorization", "Bearer "+token)
		o.seen["response of API "+name] = string(must[[]byte](t)(httputil.DumpResponse(must[*http.Response](t)(s.client.Do(r)), true)))
		o.call(http.MethodPost, "/v1/request", api.RequestQuery{URL: "http://contoso.gtm.test/" + name, Explain: true})
	}
	for _, name := range []string{"chat", "pager", "hook"} {
		o.call(http.MethodPost, "/v1/notifications/"+name+"/test", nil)
	}
	o.call(http.MethodPost, "/v1/playbooks/leave/failover", nil)
	wait(t, "the playbook's call", func() bool { return strings.Contains(o.call(http.MethodGet, "/v1/drills", nil), `"stopped"`) })
	var health struct{ Targets []struct{ ID string } }
	get(t, s.Node, http.MethodGet, "/v1/health", &health)
	for _, target := range health.Targets {
		o.call(http.MethodPost, "/v1/health/"+url.PathEscape(target.ID)+"/probe", nil)
	}
	for _, code := range []string{"jwt_keys_unavailable", "identity_failing", "cache_unavailable"} {
		wait(t, code, func() bool { return strings.Contains(o.call(http.MethodGet, "/v1/status", nil), code) })
	}
	wait(t, "a notification", func() bool { return strings.Contains(pager.received.String(), "jwt_keys_unavailable") })
	o.readAPI("web", "proxied", "westus2", "shop", "a.gtm.test", "chat")
	wait(t, "the spans", func() bool { return strings.Count(collector.received.String(), "meridian.request_id") >= len(policies) })
	o.seen["notifications"], o.seen["spans"] = pager.received.String(), collector.received.String()
	o.check()
	if !strings.Contains(echo.received.String(), marker) || !strings.Contains(o.seen["GET /v1/status"], "/***/keys") {
		t.Errorf("the secrets were not used, or their errors are missing from the status:\n%s", o.seen["GET /v1/status"])
	}
}

// plansFromAPI lets a standalone node accept plans through the API, which a node file cannot. Such a node
// would still apply its file when the watcher starts, and could undo a plan that a test has just sent.
func plansFromAPI(o *node.Options) {
	o.Config.PlanSource, o.Test.System = "api", base.OperatingSystem()
	o.Test.System.WatchFiles = func(files func() []string, _ func()) *filewatch.Watcher { return filewatch.New(files, func() {}) }
}

// TestSignInShowsNoSecret has a provider repeat the client secrets to a caller who is not authenticated.
func TestSignInShowsNoSecret(t *testing.T) {
	t.Parallel()
	for _, method := range []string{"client_secret_basic", "client_secret_post"} {
		echo := newEchoServer(t)
		provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprintf(w, `{"issuer": "http://%s", "authorization_endpoint": %[2]q, "token_endpoint": %[2]q,
				"device_authorization_endpoint": %[2]q, "token_endpoint_auth_methods_supported": [%q]}`, r.Host, echo.URL, method)
		}))
		t.Cleanup(provider.Close)
		document := head + "locations: [{name: West US 2, primary: true}]\n"
		s := startGatewayNode(t, newNodeDir(t, document), allowLoopback, plansFromAPI)
		o := &outputs{t, s, map[string]string{}}
		o.setSecrets(map[string]string{"web": marker + "web+/", "device": marker + "device"})
		document += fmt.Sprintf(`access: {signIn: {issuer: %q, clientId: a, secret: web,
  deviceClient: {clientId: bc, secret: device}, rules: [{claims: {sub: [a]}, role: admin}]}}`, provider.URL)
		must[api.Change](t)(s.Declare.Plans.Editor.PutPlan(t.Context(), api.Bundle{Document: document}, "", operatorTerms()))

		request := api.LoginRequest{RedirectURI: "http://localhost/"}
		prompt := must[api.LoginPrompt](t)(s.Declare.Access.BeginLogin(t.Context(), request))
		grant := api.LoginGrant{LoginRequest: request, Verifier: prompt.Verifier, Response: must[*url.URL](t)(url.Parse(prompt.URL)).RawQuery}
		for path, body := range map[string]any{"/v1/login": api.LoginRequest{}, "/v1/login/finish": grant} {
			if got := o.call(http.MethodPost, path, body); !strings.Contains(got, "***") {
				t.Errorf("%s with %s: got %s, want a masked secret", path, method, got)
			}
		}
		o.check()
	}
}

// TestEverySecretKeyIsPlanted fails if the service document gets a key for a secret that the tests above
// do not use yet.
func TestEverySecretKeyIsPlanted(t *testing.T) {
	t.Parallel()
	schema := must[[]byte](t)(os.ReadFile("../../../configs/schema/service.json"))
	keys := regexp.MustCompile(`"\w*[sS]ecret": *\{`).FindAll(schema, -1)
	if len(keys) != 13 {
		t.Errorf("got %d keys for secrets, want 13; add the new one to secretsDocument", len(keys))
	}
}

// TestPreviewSendsNoSecret previews plans that would send a secret to the server of the preview's author,
// and then applies one, which is held.
func TestPreviewSendsNoSecret(t *testing.T) {
	t.Parallel()
	echo, web := newEchoServer(t), startBackendAt(t, "127.0.0.1:0", "web", http.StatusOK)
	s := startGatewayNode(t, newNodeDir(t, head+"locations: [{name: West US 2, primary: true}]"), allowLoopback, plansFromAPI)
	o := &outputs{t, s, map[string]string{}}
	o.setSecrets(map[string]string{"word": marker, "spaced": " " + marker + "&amp;\n"})
	plan := func(inbound string) api.Bundle {
		return policyPlan(head+fmt.Sprintf(`locations: [{name: West US 2, primary: true}]
namedValues: [{name: word, secret: word}, {name: spaced, secret: spaced}]
backends: [{name: web, url: %q}]
`, web.URL), map[string]string{"a": strings.ReplaceAll(inbound, "ECHO", echo.URL)})
	}
	change := func(inbound string) any { return map[string]any{"plan": plan(inbound), "reason": "test"} }
	must[api.Change](t)(s.Declare.Plans.Editor.PutPlan(t.Context(), plan(""), "", operatorTerms()))
	s.want(t, "/a", http.StatusOK, "web")

	const keys = `<validate-jwt header-name="Authorization"><openid-config url="%s"/>` +
		`<audiences><audience>a</audience></audiences></validate-jwt>`
	for _, inbound := range []string{
		fmt.Sprintf(keys, "ECHO/{{word}}"),
		fmt.Sprintf(keys, `@("ECHO/" + "{{word}}".Substring(3))`),
		fmt.Sprintf(keys, `@("ECHO/" + @"{{spaced}}".Trim())`),
		`<set-variable name="v" value="{{word}}"/>` + fmt.Sprintf(keys, `@("ECHO/" + (string)context.Variables["v"])`),
		`<set-backend-service base-url="@("http://" + "{{word}}".Substring(0, 5) + ".test")"/>`,
		`<set-backend-service backend-id="@("{{word}}".Substring(0, 5))"/>`,
	} {
		got := o.call(http.MethodPost, "/v1/plan/check", plan(inbound))
		if !strings.Contains(got, `"ok":true`) {
			t.Errorf("%s: got %s, want a check that passes", inbound, got)
		}
		if got += o.call(http.MethodPut, "/v1/plan?dryRun=true", change(inbound)); !strings.Contains(got, `"dryRun":true`) {
			t.Errorf("%s: got %s, want a dry run", inbound, got)
		}
		if received := echo.received.String(); received != "" || strings.Contains(got, catalogue.CheckDependencies) {
			t.Fatalf("%s: the preview tried a destination with a secret: %s\n%s", inbound, got, received)
		}
	}
	if got := o.call(http.MethodPost, "/v1/plan/check", plan(fmt.Sprintf(keys, "ECHO/public"))); !strings.Contains(got, "/public") {
		t.Errorf("got %s, want the destination without a secret to be tried", got)
	}

	got := o.call(http.MethodPut, "/v1/plan", change(`<set-backend-service base-url="http://{{word}}.partner.test"/>`))
	if !strings.Contains(got, "cannot use host ***.partner.test") {
		t.Errorf("got %s, want the plan to be held", got)
	}
	o.readAPI("web")
	o.check()
}

// TestCommonSecretValuesChangeNoOutput checks that a secret does not hide a name or a keyword that happens
// to be its value.
func TestCommonSecretValuesChangeNoOutput(t *testing.T) {
	t.Parallel()
	const locations = "locations: [{name: West US 2, primary: true}]\n"
	s := startGatewayNode(t, newNodeDir(t, head+locations), "", plansFromAPI)
	o := &outputs{t, s, map[string]string{}}
	o.setSecrets(map[string]string{"a": "Payments", "b": "Priority", "c": "Online", "d": "profile/"})
	document := strings.Replace(plain("192.0.2.1"), "shop", "payments", 1) + locations +
		"namedValues: [{name: a, secret: a}, {name: b, secret: b}, {name: c, secret: c}, {name: d, secret: d}]"
	must[api.Change](t)(s.Declare.Plans.Editor.PutPlan(t.Context(), api.Bundle{Document: document}, "", operatorTerms()))
	for _, path := range []string{"/v1/profiles/payments", "/v1/plan/document", "/v1/resolve?name=payments"} {
		if got := o.call(http.MethodGet, path, nil); strings.Contains(got, "***") || !strings.Contains(got, "192.0.2.1") {
			t.Errorf("%s: got %s, want the profile with nothing masked", path, got)
		}
	}
}

// TestSignalQueriesAreNotShown has a credential in the URLs of signals. Unlike a secret, it is stored in plain text.
func TestSignalQueriesAreNotShown(t *testing.T) {
	t.Parallel()
	const document = head + `
locations: [{name: westus2, primary: true}, {name: westeurope}]
profiles:
  - name: shop
    endpoints:
      - {name: us, target: 127.0.0.1, location: westus2, alwaysServe: Enabled}
      - {name: eu, target: 127.0.0.2, location: westeurope, alwaysServe: Enabled}
playbooks: [{name: leave, from: westeurope, steps: [{approve: "Ready?"}, {move: [shop]}]}]
`
	s := startGatewayNode(t, newNodeDir(t, document), allowLoopback, func(*node.Options) {})
	o := &outputs{t, s, map[string]string{}}
	const query = `/up?query=up{job="shop"}&token=` + marker
	host := newEchoServer(t).Listener.Addr().String()
	signals := []api.DrillSignal{{Name: "status", URL: "http://" + host + query}, {Name: "error", URL: "https://" + host + query}}
	for _, order := range []api.DrillOrder{{Location: "westeurope", For: "1h"}, {Playbook: "leave"}} {
		order.Block, order.Abort, order.Force = signals, signals, true
		var change api.Change
		response := o.call(http.MethodPost, "/v1/drills", order)
		if json.Unmarshal([]byte(response), &change) != nil || change.Object == "" {
			t.Fatalf("starting the drill: got %s", response)
		}
		id := strings.TrimPrefix(change.Object, "drill/")
		o.readAPI(id, "westeurope")
		wait(t, "the abort", func() bool { return strings.Contains(o.call(http.MethodGet, "/v1/drills/"+id, nil), `"aborted"`) })
		o.readAPI(id, "westeurope")
		for _, format := range []string{"markdown", "html", "json"} {
			if got := o.call(http.MethodGet, "/v1/drills/"+id+"/report?format="+format, nil); !strings.Contains(got, "/up") {
				t.Errorf("the %s report of %s does not name the signal's URL:\n%s", format, id, got)
			}
		}
	}
	for source, text := range o.seen {
		if i := strings.Index(text, marker); i >= 0 {
			t.Errorf("%s shows the query: %s", source, text[max(0, i-300):i])
		}
	}
}
