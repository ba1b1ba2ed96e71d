package healthprobe

import (
	"strings"
	"testing"
)

func TestBodyMatch(t *testing.T) {
	const ok, chunked = "HTTP/1.1 200 OK\r\n\r\n", "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"
	for _, tc := range []struct {
		response string
		match    BodyMatch
		want     Reason
		detail   string
	}{
		{ok + "is ready", BodyMatch{Contains: "ready"}, ReasonOK, "status 200"},
		{ok + "is READY", BodyMatch{Contains: "ready"}, ReasonBody, `status 200, but the body does not contain "ready"`},
		{ok, BodyMatch{Contains: "ready"}, ReasonBody, "does not contain"},
		{ok + `{"db": "up"}`, BodyMatch{Regex: `"db":\s*"up"`}, ReasonOK, "status 200"},
		{ok + `{"db": "down"}`, BodyMatch{Contains: "db", Regex: `"db":\s*"up"`}, ReasonBody, "does not match the regular expression `\"db\":\\s*\"up\"`"},
		{ok + "primary", BodyMatch{Excludes: "replica"}, ReasonOK, "status 200"},
		{ok + "a replica", BodyMatch{Excludes: "replica"}, ReasonBody, "the body contains `replica`"},
		{"HTTP/1.1 503 Busy\r\n\r\nready", BodyMatch{Contains: "ready"}, ReasonStatus, "status 503"},
		{ok + strings.Repeat("x", MaxBody-5) + "ready and more", BodyMatch{Contains: "ready"}, ReasonOK, "status 200"},
		{ok + strings.Repeat("x", MaxBody-4) + "ready", BodyMatch{Contains: "ready"}, ReasonBody, "the first 64 KiB of the body"},
		{chunked + strings.Repeat("1\r\nx\r\n", MaxBody-5) + "2\r\nre\r\n3\r\nady\r\n0\r\n\r\n", BodyMatch{Contains: "ready"}, ReasonOK, "status 200"},
	} {
		target := httpTarget(serveRaw(t, respond(tc.response)))
		target.Check.Body = tc.match
		p := NewNetProber(ProberOptions{})
		if got := p.Probe(t.Context(), target); got.Reason != tc.want || !strings.Contains(got.Detail, tc.detail) {
			t.Errorf("%.60q with %+v: got %s (%s), want %s (%s)", tc.response, tc.match, got.Reason, got.Detail, tc.want, tc.detail)
		}
		if got := p.Describe(t.Context(), target); got.Reason != tc.want || len(got.Tries[0].Body) > maxBodyShown {
			t.Errorf("%.60q: described as %s with %d bytes, want %s with at most %d", tc.response, got.Reason, len(got.Tries[0].Body), tc.want, maxBodyShown)
		}
	}
}

func TestValidateRegex(t *testing.T) {
	for pattern, want := range map[string]string{
		`^ok\b`: "", `(ok`: "missing closing )", `(?=ok)`: "RE2 syntax", strings.Repeat(".{1000}", 3): "too complex",
	} {
		if err := ValidateRegex(pattern); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", pattern, err, want)
		}
	}
}

func TestGatewayWithoutPlanFailsWhateverIsExpected(t *testing.T) {
	target := httpTarget(serveRaw(t, respond("HTTP/1.1 200 OK\r\nMeridian-Gateway: no-plan\r\n\r\n")))
	target.Check.Gateway = true
	if got := NewNetProber(ProberOptions{}).Probe(t.Context(), target); got.Reason != ReasonStatus {
		t.Errorf("got %s (%s), want %s", got.Reason, got.Detail, ReasonStatus)
	}
}

func TestGatewayCause(t *testing.T) {
	for header, want := range map[string]string{
		"Meridian-Reason: pool_share": "status 503, because too few of the gateway's backends are healthy",
		"Meridian-Reason: starting":   "status 503, because the gateway is starting",
		"Meridian-Gateway: no-plan":   "status 503, because the gateway has no plan",
		"Server: other":               "status 503",
	} {
		target := httpTarget(serveRaw(t, respond("HTTP/1.1 503 Busy\r\n"+header+"\r\n\r\n")))
		target.Check.Gateway = true
		if got := NewNetProber(ProberOptions{}).Probe(t.Context(), target); got.Detail != want {
			t.Errorf("%s: got %q, want %q", header, got.Detail, want)
		}
	}
}
