package policy

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"meridian/gateway/policy/expr"
)

func TestSubscriptionQuota(t *testing.T) {
	tree, problems := Read(Document{Text: []byte(`<quota calls="4" renewal-period="3600">
		<api id="a" calls="2"><operation name="x" calls="1" renewal-period="600" /></api></quota>`)}, ScopeProduct, Options{})
	if tree == nil || !tree.UsesQuotas() {
		t.Fatalf("got %v, want a document that uses quotas", problems)
	}
	counters, now := NewCounters(), time.Now()
	for i, step := range []struct {
		subscription, api, operation string
		dryRun                       bool
		retryAfter                   string // empty if the request is admitted
	}{
		{"s", "a", "x", true, ""},
		{"s", "a", "x", false, ""},
		{"s", "a", "x", true, "500"},
		{"s", "a", "x", false, "500"},
		{"s", "a", "y", false, ""},
		{"s", "a", "y", false, "3500"},
		{"s", "b", "x", false, ""},
		{"s", "b", "x", false, ""},
		{"s", "b", "x", false, "3500"},
		{"t", "a", "x", false, ""},
	} {
		x := &Exchange{Services: &Services{Counters: counters}, DryRun: step.dryRun}
		x.Request = &expr.Request{HTTP: httptest.NewRequest("GET", "/", nil)}
		x.API.ID, x.Operation.Name, x.Now = step.api, step.operation, func() time.Time { return now }
		x.Subscription = &expr.Subscription{ID: step.subscription, CreatedDate: now.Add(-100 * time.Second)}
		if err := Link(tree).Run(t.Context(), x, &offline{}); err != nil {
			t.Fatal(err)
		}
		if got := x.Response.HTTP.Header.Get("Retry-After"); got != step.retryAfter {
			t.Errorf("request %d: got Retry-After %q, want %q", i+1, got, step.retryAfter)
		}
	}
}

func TestInvalidUsageLimits(t *testing.T) {
	for _, test := range [][2]string{
		{`<quota renewal-period="60" />`, "calls, bandwidth or both"},
		{`<quota calls="1" renewal-period="60"><api calls="1" /></quota>`, "an id or a name"},
		{`<quota-by-key calls="1" renewal-period="0" counter-key="k" first-period-start="Monday" />`, "must be a time"},
		{`<llm-token-limit counter-key="k" />`, "tokens-per-minute, token-quota or both"},
		{`<llm-token-limit counter-key="k" token-quota="1" />`, "token-quota-period"},
		{`<llm-token-limit counter-key="k" tokens-per-minute="1" retry-after-header-name="a b" />`, "not a valid header name"},
		{`<emit-metric name="m" value="NaN" />`, "must be a number"},
		{`<emit-metric name="m"><dimension name="Colour" /></emit-metric>`, "must have a value"},
	} {
		if tree, problems := Read(Document{Text: []byte(test[0])}, ScopeProduct, Options{}); tree != nil || !strings.Contains(texts(problems), test[1]) {
			t.Errorf("%s: got %v, want an error with %q", test[0], problems, test[1])
		}
	}
}

func TestTokenRateIsExchanged(t *testing.T) {
	tree, _ := Read(Document{Text: []byte(`<llm-token-limit counter-key="k" tokens-per-minute="1" />`)}, ScopeAPI, Options{})
	if !tree.LimitsRate() || tree.UsesQuotas() {
		t.Errorf("got LimitsRate %t and UsesQuotas %t, want true and false", tree.LimitsRate(), tree.UsesQuotas())
	}
}

type evictedTunnel struct {
	io.ReadCloser
	io.Writer
}

func (evictedTunnel) Evicted(time.Time) string { return "disabled" }

func TestBodyHooksOnATunnel(t *testing.T) {
	var total int64
	x := &Exchange{responded: true, bodyHooks: []func(int64){func(n int64) { total += n }}}
	x.Response = NewResponse(&x.Context, http.StatusSwitchingProtocols)
	x.Response.HTTP.Body = evictedTunnel{io.NopCloser(strings.NewReader("down")), io.Discard}
	x.Finish()
	tunnel := x.Response.HTTP.Body.(hookedTunnel)
	io.WriteString(tunnel, "up")
	io.ReadAll(tunnel)
	tunnel.Close()
	if why := tunnel.Evicted(time.Now()); total != 6 || why != "disabled" {
		t.Errorf("got %d bytes and eviction %q, want 6 and disabled", total, why)
	}
}
