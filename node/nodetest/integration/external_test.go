package integration

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"meridian/gateway/pipeline"
	"meridian/gateway/policy/eventlog"
)

// TestExternalServices runs one plan on a node without the identity, loggers and allowed
// address that it needs, and then on a node that has them.
func TestExternalServices(t *testing.T) {
	t.Parallel()
	const token = "issued-access-token"
	var requests, fetches, mirrored, events atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		switch r.URL.Path {
		case "/token":
			if r.FormValue("client_secret") != "right-secret" || r.FormValue("scope") != "api://a/.default" {
				w.WriteHeader(http.StatusUnauthorized)
				return
			}
			fetches.Add(1)
			fmt.Fprintf(w, `{"access_token":%q,"expires_in":3600}`, token)
		case "/events":
			var batch []eventlog.Event
			if json.NewDecoder(r.Body).Decode(&batch) == nil && r.Header.Get("Webhook-Signature") != "" {
				events.Add(int32(len(batch)))
			}
		case "/gone":
			http.Error(w, r.RequestURI, http.StatusNotFound)
		case "/mirror":
			mirrored.Add(1)
		default:
			fmt.Fprint(w, r.Header.Get("Authorization"))
		}
	}))
	t.Cleanup(server.Close)
	expand := strings.NewReplacer("SERVER", server.URL).Replace
	start := func(lines string) *gatewayNode {
		w := newNodeDir(t, head+expand(`
apis:
  - {name: a, path: /a, serviceUrl: "SERVER", policies: {file: a.xml}}
  - {name: b, path: /b, serviceUrl: "SERVER", policies: {file: b.xml}}
`))
		w.write(t, "a.xml", expand(`<inbound>
<log-to-eventhub logger-id="File">@("one\ntwo")</log-to-eventhub>
<log-to-eventhub logger-id="hook">text</log-to-eventhub>
<send-one-way-request><set-url>SERVER/mirror</set-url></send-one-way-request>
<authentication-managed-identity resource="api://a" />
</inbound>`))
		w.write(t, "b.xml", expand(`<inbound>
<log-to-eventhub logger-id="gone">text</log-to-eventhub>
<authentication-managed-identity resource="api://denied" ignore-error="true" />
<authentication-managed-identity resource="api://a" output-token-variable-name="token" ignore-error="true" />
<wait>
  <send-request response-variable-name="v"><set-url>SERVER</set-url><authentication-managed-identity resource="api://a" ignore-error="true" /></send-request>
  <send-request response-variable-name="w" mode="copy" />
</wait>
<return-response response-variable-name="v"><set-header name="X-Seen">
  <value>@(((IResponse)context.Variables["w"]).Body.As<string>() + "|" + context.Variables["token"])</value>
</set-header></return-response>
</inbound>`))
		w.write(t, "client-secret", "right-secret\n")
		w.write(t, "hook.key", strings.Repeat("2f", 32))
		return startGatewayNode(t, w, expand(lines), nil)
	}
	problems := func(s *gatewayNode) string { return fmt.Sprint(s.Serve.APIs.Problems(s.State.Publisher.Load())) }

	s := start("")
	for _, path := range []string{"/a", "/b"} {
		if status, _, _, err := s.get(path); status != 500 {
			t.Errorf("%s: got %d, %v; want 500", path, status, err)
		}
	}
	for got, wanted := range map[string][]string{
		problems(s): {"identity_missing", "logger_missing", "host/127.0.0.1"},
		fmt.Sprint(checkWarnings(t, s.nodeDir, s.Node.Base.Config)): {"a.xml:5", "gateway.identities in the node file is empty", `no entry named "hook"`, "a.xml:4"},
		fmt.Sprint(checkWarnings(t, s.nodeDir, nil)):                {"under gateway.identities", `requires the logger "hook"`},
		s.nodeDir.log.String():                                      {"access token not obtained", "external request failed"},
	} {
		for _, want := range wanted {
			if !strings.Contains(got, want) {
				t.Errorf("got %s\nwant %q", got, want)
			}
		}
	}

	s = start(allowLoopback + `, identities: [{clientId: me, tokenUrl: "SERVER/token", clientSecretFile: client-secret,
    resources: ["api://a", "api://denied"]}],
  loggers: [{name: file, file: events.jsonl}, {name: hook, url: "SERVER/events", keyFile: hook.key}, {name: gone, url: "SERVER/gone?key=right-secret"}]`)
	s.Serve.APIs.Pipeline().Explain(t.Context(), httptest.NewRequest("GET", "/a", nil), pipeline.Arrival{})
	if got := checkWarnings(t, s.nodeDir, s.Node.Base.Config); len(got) > 0 || problems(s) != "[]" || requests.Load() != 0 {
		t.Errorf("got %v, %s and %d requests; want none", got, problems(s), requests.Load())
	}
	for range 3 {
		s.want(t, "/a", 200, "Bearer "+token)
	}
	if _, body, header, err := s.get("/b"); body != "Bearer "+token || header.Get("X-Seen") != "|"+token || fetches.Load() != 1 {
		t.Errorf("got %q, %v, %v after %d fetches; want the token from one fetch", body, header, err, fetches.Load())
	}
	wait(t, "three events at each logger and three one-way requests", func() bool {
		text, _ := s.nodeDir.read("events.jsonl")
		return strings.Count(text, `"message":"one\ntwo"}`+"\n") == 3 && events.Load() == 3 && mirrored.Load() == 3
	})
	wait(t, "the failures in the status", func() bool {
		return strings.Contains(problems(s), "logger_failing") && strings.Contains(problems(s), "identity_failing")
	})
	if text := s.nodeDir.log.String() + problems(s); strings.Contains(text, token) || strings.Contains(text, "right-secret") {
		t.Errorf("got a secret in %s", text)
	}
}
