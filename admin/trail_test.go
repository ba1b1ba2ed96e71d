package admin_test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"
	"time"

	"meridian/admin"
	"meridian/admin/api"
	"meridian/internal/testing/clocktest"
	"meridian/internal/testing/panictest"
)

func auditLog(t *testing.T) *admin.AuditLog {
	t.Helper()
	l, err := admin.OpenAudit(admin.AuditOptions{Dir: t.TempDir(), Node: "n1"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := l.Close(); err != nil {
			t.Error(err)
		}
	})
	return l
}

func (f *fixture) audit(t *testing.T, query string) api.Audit {
	t.Helper()
	resp, body := f.ask(t, "GET", "/v1/audit"+query, "operator-token")
	var out api.Audit
	if err := json.Unmarshal(body, &out); err != nil || resp.StatusCode != 200 {
		t.Fatalf("got %d %s, %v", resp.StatusCode, body, err)
	}
	return out
}

// TestTrail: changes and refusals are in the audit log, reading is not, and the
// log's end is in the status.
func TestTrail(t *testing.T) {
	f := start(t, func(o *admin.Options) { o.Authenticator, o.Audit = withTokens(), auditLog(t) })
	f.ask(t, "GET", "/v1/status", "viewer-token")
	f.ask(t, "POST", "/v1/health/shop%2Fus/probe", "operator-token")
	f.ask(t, "POST", "/v1/health/shop%2Fus/probe", "viewer-token")
	f.ask(t, "POST", "/v1/health/shop%2Fus/probe", "guess")
	f.ask(t, "GET", "/v1/status", "")
	r := f.request(t, "POST", "/v1/zone/check")
	r.Header.Set("Authorization", "Bearer admin-token")
	r.Header.Set("Origin", "https://evil.example")
	f.do(t, r)
	f.ask(t, "POST", "/v1/no/such", "admin-token")
	type line struct {
		who, operation, outcome string
		status                  int
		code                    api.Kind
	}
	want := []line{
		{"token:a-operator", "probeTarget", "done", 200, ""},
		{"token:a-viewer", "probeTarget", "refused", 403, api.NotPermitted},
		{"", "none", "refused", 401, api.Unauthorized},
		{"", "none", "refused", 401, api.Unauthorized},
		{"token:a-admin", "none", "refused", 403, api.Forbidden},
		{"token:a-admin", "none", "refused", 404, ""},
	}
	got := f.audit(t, "")
	if len(got.Entries) != len(want) {
		t.Fatalf("got %d entries %+v, want %d", len(got.Entries), got.Entries, len(want))
	}
	for i, e := range got.Entries {
		if has := (line{e.Principal, e.Operation, e.Outcome, e.Status, e.Code}); has != want[i] {
			t.Errorf("entry %d: got %+v, want %+v", i+1, has, want[i])
		}
		if e.Remote != "127.0.0.1" || e.Path == "" || e.Seq != uint64(i+1) || e.Node != "n1" || e.At.IsZero() {
			t.Errorf("entry %d: got %+v, want it complete", i+1, e)
		}
	}
	_, body := f.ask(t, "GET", "/v1/status", "viewer-token")
	var status api.Status
	if err := json.Unmarshal(body, &status); err != nil || status.Audit == nil || *status.Audit != got.Head || got.Head.Seq != 6 {
		t.Errorf("status: got %+v, %v, want the log's head %+v", status.Audit, err, got.Head)
	}
	if page := f.audit(t, "?after=2&limit=2"); len(page.Entries) != 2 || page.Entries[0].Seq != 3 || page.Oldest != 1 {
		t.Errorf("a page: got %+v, want entries 3 and 4", page)
	}
	if page := f.audit(t, "?limit=1"); len(page.Entries) != 1 || page.Entries[0].Seq != 6 {
		t.Errorf("the newest: got %+v, want entry 6", page)
	}
	if page := f.audit(t, "?after=18446744073709551615"); len(page.Entries) != 0 {
		t.Errorf("behind the end: got %+v, want nothing", page)
	}
}

// TestTrailOfAFlood: refusals of strangers are sampled, and take
// no room from those of callers who are known; how many are missing is written.
func TestTrailOfAFlood(t *testing.T) {
	l := auditLog(t)
	f := start(t, func(o *admin.Options) { o.Authenticator, o.Audit = withTokens(), l })
	for range 300 {
		f.ask(t, "POST", "/v1/zone/check", "guess")
	}
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://node/v1/zone/check", nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Origin", "https://evil.example")
	resp, err := f.unixClient().Do(r)
	if err != nil || resp.StatusCode != 403 {
		t.Fatalf("got %v, %v, want 403", resp, err)
	}
	_ = resp.Body.Close()
	got, err := l.List(0, 1000)
	if err != nil {
		t.Fatal(err)
	}
	last := got.Entries[len(got.Entries)-1]
	var logged, skipped uint64
	for _, e := range got.Entries {
		if skipped += e.Skipped; e.Outcome == "refused" {
			logged++
		}
	}
	if logged < 50 || logged > 110 || !strings.HasPrefix(last.Principal, "socket:") || logged+skipped != 301 {
		t.Errorf("got %d entries, %d skipped and the last %+v, want about 100 of 301", logged, skipped, last)
	}
}

// TestTrailOmitsPreviews also checks that dryRun cannot hide an operation that has no dry run.
func TestTrailOmitsPreviews(t *testing.T) {
	l := auditLog(t)
	f := start(t, func(o *admin.Options) { withPage(o); o.Authenticator, o.Audit = withTokens(), l })
	const disable = `{"disableGateway": true}`
	for _, tt := range []struct {
		method, path, body, token string
		logged                    bool
	}{
		{"PATCH", "/v1/locations/westus2?dryRun=true", disable, "operator-token", false},
		{"PATCH", "/v1/locations/westus2?dryRun=1", disable, "operator-token", false},
		{"PATCH", "/v1/locations/westus2?dryRun=true", "{", "operator-token", false},
		{"POST", "/v1/simulate", "{", "viewer-token", false},
		{"POST", "/v1/request", "{", "viewer-token", false},
		{"POST", "/v1/plan/check", "{", "operator-token", false},
		{"POST", "/v1/plan/compare", "{", "operator-token", false},
		{"PATCH", "/v1/locations/westus2?dryRun=false", disable, "operator-token", true},
		{"PATCH", "/v1/locations/westus2?dryRun=true", disable, "viewer-token", true},
		{"POST", "/v1/plan/check", "{", "viewer-token", true},
		{"POST", "/v1/zone/check?dryRun=true", "", "operator-token", true},
	} {
		before := l.Head().Seq
		header := map[string]string{"Content-Type": "application/json", "Authorization": "Bearer " + tt.token}
		resp, _ := (&browser{f: f}).do(t, tt.method, tt.path, tt.body, header)
		if logged := l.Head().Seq > before; logged != tt.logged {
			t.Errorf("%s with %s (status %d): got logged %v, want %v", tt.path, tt.token, resp.StatusCode, logged, tt.logged)
		}
	}
}

// TestTrailOfPolling checks that a repeated read is logged only a few times, and hides no other refusal.
func TestTrailOfPolling(t *testing.T) {
	l := auditLog(t)
	f := start(t, func(o *admin.Options) { o.Authenticator, o.Audit = withTokens(), l })
	for i := range 50 {
		f.ask(t, "GET", fmt.Sprint("/v1/profiles/p", i), "")
		f.ask(t, "GET", "/v1/audit", "viewer-token")
	}
	f.ask(t, "GET", "/v1/tokens", "viewer-token")
	got := map[string]uint64{}
	for _, e := range f.audit(t, "").Entries {
		got["skipped"] += e.Skipped
		if e.Outcome == "refused" {
			got[e.Operation]++
		}
	}
	if want := map[string]uint64{"none": 3, "listAudit": 3, "listTokens": 1, "skipped": 94}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// TestSkippedRequestsGetAnEntry checks that the count is written even if no other entry follows.
func TestSkippedRequestsGetAnEntry(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		l := auditLog(t)
		for range 100 {
			l.Skip()
			time.Sleep(2 * time.Second)
		}
		if got := l.Head(); got.Seq != 1 || got.Skipped != 97 {
			t.Errorf("got the head %+v, want one entry, and 97 requests skipped since", got)
		}
		time.Sleep(time.Hour)
		l.Skip()
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
		page, err := l.List(0, 10)
		var got []string
		for _, e := range page.Entries {
			got = append(got, fmt.Sprint(e.Operation, " ", e.Skipped))
		}
		if want := "audit_skipped 3, audit_skipped 97, audit_skipped 1"; err != nil || strings.Join(got, ", ") != want {
			t.Errorf("got %q, %v, want %s", got, err, want)
		}
	})
}

// TestTrailDiskFull: where the log cannot be written changes are
// made, and the status says so.
func TestTrailDiskFull(t *testing.T) {
	l := auditLog(t)
	f := start(t, func(o *admin.Options) { o.Audit = l })
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	if resp, body := f.do(t, f.request(t, "POST", "/v1/zone/check")); resp.StatusCode != 200 {
		t.Errorf("got %d %s, want 200", resp.StatusCode, body)
	}
	_, body := f.get(t, "/v1/status")
	if !strings.Contains(string(body), `"audit_gap"`) || !strings.Contains(string(body), `"ok":false`) {
		t.Errorf("status: got %s, want the problem", body)
	}
	for _, want := range []string{`"id":"other/audit_gap/audit"`, `"cause":"other/audit_gap/audit"`} {
		if !strings.Contains(string(body), want) {
			t.Errorf("status: got %s, want %s", body, want)
		}
	}
	if _, body := f.get(t, "/metrics"); !strings.Contains(string(body), "meridian_admin_audit_failures_total 1\n") {
		t.Error("the failure was not counted")
	}
}

// TestTrailOfAPanic: a change that panics is in the log as failed.
func TestTrailOfAPanic(t *testing.T) {
	panictest.Expect(t)
	f := start(t, func(o *admin.Options) { o.Authenticator, o.Audit = withTokens(), auditLog(t) })
	f.node.probe = func(context.Context, string) (api.ProbeReport, error) { panic("boom") }
	f.ask(t, "POST", "/v1/health/x/probe", "operator-token")
	got := f.audit(t, "")
	if len(got.Entries) != 1 || got.Entries[0].Operation != "probeTarget" || got.Entries[0].Outcome != "failed" || got.Entries[0].Status != 500 {
		t.Errorf("got %+v, want one that failed", got.Entries)
	}
}
