package pipeline

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"meridian/gateway/backend"
	"meridian/gateway/membudget"
	"meridian/internal/testing/clocktest"
)

// bodyPolicies returns documents that buffer a request body, a response body or both.
func bodyPolicies() map[string]string {
	return map[string]string{
		"json":     `<inbound><set-variable name="v" value="@(context.Request.Body.As<JObject>(true))"/></inbound>`,
		"bytes":    `<inbound><set-body>@(context.Request.Body.As<byte[]>())</set-body></inbound>`,
		"caught":   `<inbound><set-body>@{ try { return context.Request.Body.As<string>(); } catch { return ""; } }</set-body></inbound>`,
		"replace":  `<inbound>` + strings.Repeat(`<find-and-replace from="xy" to="yx"/><find-and-replace from="yx" to="xy"/>`, 20) + `</inbound>`,
		"buffered": `<backend><forward-request buffer-request-body="true"/></backend>`,
		"response": `<inbound><return-response><set-body>@(new string('x', 200000))</set-body></return-response></inbound>`,
	}
}

func budgetStage(t *testing.T, budget *membudget.Budget, api API) (*stage, *bytes.Buffer) {
	t.Helper()
	s, log := newStage(t), &bytes.Buffer{}
	s.o.Memory, s.o.Logger = budget, slog.New(slog.NewTextHandler(log, nil))
	s.config.APIs = []API{api}
	return s, log
}

func largeJSON() string { return `{"xy":"` + strings.Repeat("x", 200_000) + `"}` }

func TestBodyMemoryIsReleased(t *testing.T) {
	documents := bodyPolicies()
	documents["outbound"] = `<outbound><set-body>@(context.Response.Body.As<JObject>())</set-body></outbound>`
	documents["retried"] = `<backend><retry condition="@(context.Response.Body.As<string>(true) != "")" count="10" interval="0"><forward-request buffer-request-body="true"/></retry></backend>`
	for name, text := range documents {
		budget := membudget.New(2 << 20)
		s, log := budgetStage(t, budget, API{Name: name, Backend: "one", Program: program(t, "<policies>"+text+"</policies>")})
		s.backend("one", says(http.StatusOK, largeJSON()), nil)
		s.apply()
		if got := s.ask("POST", "/", largeJSON()); got.status != http.StatusOK || len(got.body) < 200_000 || budget.Stats().Used != 0 {
			t.Errorf("%s: got status %d, %d bytes and %+v, want 200 and nothing in use; log: %s", name, got.status, len(got.body), budget.Stats(), log)
		}
	}
}

func TestBodyMemoryExhausted(t *testing.T) {
	for name, text := range bodyPolicies() {
		clocktest.Bubble(t, func(t *testing.T) {
			budget := membudget.New(2 << 20)
			other := budget.Open(t.Context())
			if err := other.Reserve(2 << 20); err != nil {
				t.Fatal(err)
			}
			const onError = `<on-error><set-header name="X-Reason"><value>@("is " + context.LastError.Reason)</value></set-header></on-error>`
			s, log := budgetStage(t, budget, API{Name: name, Program: program(t, "<policies>"+text+onError+"</policies>")})
			s.apply()
			began := time.Now()
			got := s.ask("POST", "/", largeJSON())
			if h := got.header; got.status != http.StatusServiceUnavailable || h.Get("Retry-After") != "2" || h.Get(headerReason) != ReasonMemory ||
				h.Get("X-Reason") != "is GatewayMemoryExhausted" || time.Since(began) != membudget.MaxWait {
				t.Errorf("%s: got %d, %v after %v, want 503 with Retry-After after %v", name, got.status, h, time.Since(began), membudget.MaxWait)
			}
			if other.Close(); budget.Stats().Used != 0 || !strings.Contains(log.String(), `msg="policy hit a limit" limit=memory`) {
				t.Errorf("%s: got %+v and the log %q", name, budget.Stats(), log)
			}
		})
	}
}

func TestExceededLimitIsLogged(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		text := "<policies><inbound>\n" + `<set-body>@(new string('x', 5000000))</set-body></inbound></policies>`
		s, log := budgetStage(t, nil, API{Name: "orders", Program: program(t, text)})
		s.apply()
		for range 3 * limitLogLines {
			if got := s.ask("GET", "/", ""); got.status != http.StatusInternalServerError {
				t.Fatalf("got status %d, want 500", got.status)
			}
		}
		const want = `limit=policy reason="The expression allocates more than 4194304 bytes." api=orders operation="" element=set-body`
		if n := strings.Count(log.String(), want); n != limitLogLines || !strings.Contains(log.String(), ":2 request_id=r-1") {
			t.Errorf("got %d lines, want %d with the position:\n%s", n, limitLogLines, log)
		}
	})
}

func TestRefusedBodyIsDrained(t *testing.T) {
	s, _ := budgetStage(t, nil, API{Name: "orders", Program: program(t, "<policies>"+bodyPolicies()["json"]+"</policies>")})
	s.apply()
	for size, wantUnread := range map[int]int{5 << 20: 0, 9 << 20: 9 << 20} {
		body := bytes.NewReader(make([]byte, size))
		resp, err := s.RoundTrip(httptest.NewRequest("POST", "/", body))
		if err != nil || resp.StatusCode != http.StatusInternalServerError || body.Len() != wantUnread {
			t.Errorf("%d bytes: got %v, %v with %d bytes unread, want 500 with %d", size, resp, err, body.Len(), wantUnread)
		}
	}
}

func TestRefusedChunkedBodyIsDrained(t *testing.T) {
	const size = 1 << 20
	for name, wantUnread := range map[string]int{"json": 0, "buffered": 0, "response": size} {
		clocktest.Bubble(t, func(t *testing.T) {
			budget := membudget.New(2 * size)
			other := budget.Open(t.Context())
			if err := other.Reserve(2 * size); err != nil {
				t.Fatal(err)
			}
			s, _ := budgetStage(t, budget, API{Name: name, Program: program(t, "<policies>"+bodyPolicies()[name]+"</policies>")})
			s.apply()
			body := bytes.NewReader(make([]byte, size))
			req := httptest.NewRequest("POST", "/", body)
			req.ContentLength = -1
			if resp, err := s.RoundTrip(req); err != nil || resp.StatusCode != http.StatusServiceUnavailable || body.Len() != wantUnread {
				t.Errorf("%s: got %v, %v with %d bytes unread, want 503 with %d", name, resp, err, body.Len(), wantUnread)
			}
		})
	}
}

func TestRetryBufferUsesTheBudget(t *testing.T) {
	for limit, wantReserved := range map[int64]int64{1 << 20: 60_000, 200_000: 0} {
		budget := membudget.New(limit)
		s, _ := budgetStage(t, budget, API{Name: "orders", Backend: "pool", ResendWrites: true})
		report := func(w http.ResponseWriter, r *http.Request) {
			n, _ := io.Copy(io.Discard, r.Body)
			fmt.Fprint(w, n, budget.Stats().Used)
		}
		s.backend("one", report, nil)
		s.backend("two", report, nil)
		s.config.Backends.Pools = []backend.Pool{{Name: "pool", Members: []backend.Member{{Backend: "one", Priority: 1, Weight: 1}, {Backend: "two", Priority: 1, Weight: 1}}}}
		s.apply()
		if got, want := s.ask("PUT", "/", strings.Repeat("x", 60_000)), fmt.Sprint(60_000, wantReserved); got.body != want || budget.Stats().Used != 0 {
			t.Errorf("budget of %d: got %q and %+v, want %q and nothing in use afterwards", limit, got.body, budget.Stats(), want)
		}
	}
}
