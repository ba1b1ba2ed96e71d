package pipeline

import (
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"meridian/gateway/record"
)

// limitedStage serves one API at /a. Its clock only moves when the test changes now.
func limitedStage(t *testing.T, policies string, serve http.HandlerFunc) (s *stage, now *time.Time) {
	t.Helper()
	s, now = newStage(t), new(time.Date(2100, 1, 1, 0, 10, 0, 0, time.UTC))
	s.o.Now = func() time.Time { return *now }
	s.backend("one", serve, nil)
	s.config.APIs = []API{{Name: "a", Path: "/a", Backend: "one", Program: program(t, policies)}}
	s.apply()
	return s, now
}

func (s *stage) expectStatuses(path, body string, want ...int) (last outcome) {
	s.t.Helper()
	for i, status := range want {
		if last = s.ask("POST", path, body); last.status != status {
			s.t.Errorf("request %d to %s: got %d %.200s, want %d", i+1, path, last.status, last.body, status)
		}
	}
	return last
}

// startRequest returns a response whose body has not been read.
func (s *stage) startRequest(ctx context.Context, path, body string) (*http.Response, error) {
	r := httptest.NewRequestWithContext(record.With(ctx, &held{}), "POST", path, strings.NewReader(body))
	r.RequestURI = ""
	return s.RoundTrip(r)
}

const (
	chatPrompt = `{"messages":[{"role":"user","content":"one two three"}]}` // 10 tokens
	chatEvent  = "data: {\"choices\":[{\"delta\":{\"content\":\" one two\"}}]}\n\n"
	chatUsage  = `"usage":{"prompt_tokens":8,"completion_tokens":32}}`
)

func fakeModel(w http.ResponseWriter, r *http.Request) {
	io.Copy(io.Discard, r.Body)
	w.Header().Set("Content-Type", "application/json")
	switch strings.TrimPrefix(r.URL.Path, "/base") {
	case "/fail":
		w.WriteHeader(http.StatusInternalServerError)
	case "/gzip":
		w.Header().Set("Content-Encoding", "gzip")
		z := gzip.NewWriter(w)
		io.WriteString(z, "{"+chatUsage)
		z.Close()
	case "/large":
		io.WriteString(w, `{"data":[`+strings.Repeat(" ", 4<<20)+`],`+chatUsage)
	case "/endless":
		w.Header().Set("Content-Type", "text/event-stream")
		io.WriteString(w, chatEvent)
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	default:
		io.WriteString(w, "{"+chatUsage)
	}
}

func TestCallQuota(t *testing.T) {
	for _, condition := range []string{"context.Response.StatusCode == 200", `!context.Request.Url.Path.EndsWith("fail")`} {
		element := `<quota-by-key calls="2" renewal-period="172800" first-period-start="2100-01-01T00:00:00Z" counter-key="k" increment-condition="@(` + condition + `)" />`
		s, now := limitedStage(t, element+element, fakeModel)
		s.expectStatuses("/a/fail", "", 500, 500, 500)
		got := s.expectStatuses("/a", "", 200, 200, 403)
		if !strings.Contains(got.body, "replenished in 1.23:50:00.") || got.header.Get("Retry-After") != "172200" || got.record.Reason != "quota" {
			t.Errorf("got %+v, want a quota error with the time until the next period", got)
		}
		*now = now.Add(172200 * time.Second)
		s.expectStatuses("/a", "", 200, 200, 403)
	}
}

func TestBandwidthQuota(t *testing.T) {
	half := strings.Repeat("x", 512)
	s, _ := limitedStage(t, strings.Repeat(`<quota-by-key bandwidth="2" renewal-period="0" counter-key="k" />`, 2), says(200, half))
	if got := s.expectStatuses("/a", half, 200, 200, 403); !strings.Contains(got.body, "Out of bandwidth quota.") {
		t.Errorf("got %s, want a bandwidth error", got.body)
	}
}

func TestConcurrencyCoversTheBody(t *testing.T) {
	s, _ := limitedStage(t, `<retry condition="@(context.Response.StatusCode == 500)" count="1" interval="0">
		<limit-concurrency key="k" max-count="1"><forward-request /></limit-concurrency></retry>`, fakeModel)
	s.expectStatuses("/a/fail", "", 500, 500)
	stream, err := s.startRequest(t.Context(), "/a/endless", "x")
	if err != nil {
		t.Fatal(err)
	}
	s.expectStatuses("/a", "", 429)
	stream.Body.Close()
	s.expectStatuses("/a", "", 200, 200)
}

const tokenLimitElement = `<llm-token-limit counter-key="k" tokens-per-minute="100" token-quota="150" token-quota-period="Hourly" estimate-prompt-tokens="true"
	remaining-tokens-header-name="Left" remaining-quota-tokens-header-name="Quota" tokens-consumed-header-name="Used" tokens-consumed-variable-name="used" />`

func TestTokenLimit(t *testing.T) {
	s, now := limitedStage(t, `<inbound>`+tokenLimitElement+tokenLimitElement+`</inbound>
		<outbound><set-header name="Variable"><value>@(context.Variables["used"])</value></set-header></outbound>`, fakeModel)
	for _, step := range []struct {
		after      time.Duration
		path, want string
	}{
		{0, "/a/fail", "500 left=100 quota=150 used=0/0 retry="},
		{0, "/a", "200 left=60 quota=110 used=40/40 retry="},
		{0, "/a/gzip", "200 left=20 quota=70 used=40/40 retry="},
		{0, "/a/large", "200 left=10 quota=60 used=10/10 retry="},
		{15 * time.Second, "/a", "429 left=0 quota=30 used=/ retry=45"},
		{45 * time.Second, "/a", "200 left=60 quota=0 used=40/40 retry="},
		{0, "/a", "403 left=60 quota=0 used=/ retry=2940"},
		{2940 * time.Second, "/a", "200 left=60 quota=110 used=40/40 retry="},
	} {
		*now = now.Add(step.after)
		o := s.ask("POST", step.path, chatPrompt)
		h := o.header.Get
		if got := fmt.Sprintf("%d left=%s quota=%s used=%s/%s retry=%s", o.status, h("Left"), h("Quota"), h("Used"), h("Variable"), h("Retry-After")); got != step.want {
			t.Errorf("%s: got %s, want %s", step.path, got, step.want)
		}
	}
	s.expectStatuses("/a", `{"prompt":"`+strings.Repeat("word ", 61)+`"}`, 429)
}

func TestClientsThatDisconnectAreCharged(t *testing.T) {
	ctx, disconnect := context.WithCancel(t.Context())
	defer disconnect()
	s, _ := limitedStage(t, `<inbound>`+tokenLimitElement+`
		<quota-by-key calls="2" renewal-period="0" counter-key="k" increment-condition="@(context.Response.StatusCode == 200)" /></inbound>
		<backend><limit-concurrency key="k" max-count="1"><forward-request /></limit-concurrency></backend>`,
		func(w http.ResponseWriter, r *http.Request) {
			if fakeModel(w, r); r.URL.Path == "/base/slow" {
				disconnect()
				<-r.Context().Done()
			}
		})
	if _, err := s.startRequest(ctx, "/a/slow", chatPrompt); err == nil {
		t.Fatal("got a response after the client had disconnected")
	}
	stream, err := s.startRequest(t.Context(), "/a/endless", chatPrompt)
	if err != nil {
		t.Fatal(err)
	}
	first := make([]byte, len(chatEvent))
	if _, err := io.ReadFull(stream.Body, first); err != nil || string(first) != chatEvent {
		t.Errorf("got %q, %v; want the first event while the stream is open", first, err)
	}
	stream.Body.Close()
	if got := s.expectStatuses("/a", chatPrompt, 403).header.Get("Left"); got != "78" {
		t.Errorf("got %s tokens left, want 78 after two prompts of 10 and a completion of 2", got)
	}
}

func TestTokenCharges(t *testing.T) {
	const (
		queued = `{"id":"r1","object":"response","status":"queued","background":true,"usage":null}`
		done   = `{"id":"r1","object":"response","status":"completed","background":true,"usage":{"input_tokens":8,"output_tokens":5992}}`
	)
	responses := make(chan string, 1)
	s, _ := limitedStage(t, `<llm-token-limit counter-key="k" tokens-per-minute="90000" tokens-consumed-header-name="Used" />`,
		func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			io.WriteString(w, <-responses)
		})
	for _, c := range []struct{ name, method, path, body, response, want string }{
		{"count", "POST", "/messages/count_tokens", chatPrompt, `{"input_tokens":8}`, "0"},
		{"count at Google", "POST", "/m:countTokens", chatPrompt, `{"totalTokens":8}`, "0"},
		{"completion at a counting path", "POST", "/chat/count_tokens", chatPrompt, "{" + chatUsage, "40"},
		{"stored input", "GET", "/responses/r0/input_items", "", `{"object":"list","data":[{"content":[{"text":"one"}]}]}`, "0"},
		{"stored response", "GET", "/responses/r0", "", `{"id":"r0","background":false,` + chatUsage, "0"},
		{"background", "POST", "/responses", chatPrompt, queued, "4106"},
		{"poll", "GET", "/responses/r1", "", queued, "0"},
		{"result", "GET", "/responses/r1", "", done, "1894"},
		{"result again", "GET", "/responses/r1", "", done, "0"},
		{"short background", "POST", "/responses", `{"input":"one","max_output_tokens":20}`, queued, "21"},
		{"long background", "POST", "/responses", `{"input":"one","max_output_tokens":30000}`, strings.Replace(queued, "r1", "r2", 1), "30001"},
		{"result within the deposit", "GET", "/responses/r2", "", strings.Replace(done, "r1", "r2", 1), "0"},
		{"unknown format", "POST", "/generate", `{"inputs":"one two"}`, `[{"generated_text":"one two three"}]`, "5"},
	} {
		responses <- c.response
		if o := s.ask(c.method, "/a"+c.path, c.body); o.header.Get("Used") != c.want {
			t.Fatalf("%s: got status %d and %q tokens, want %s", c.name, o.status, o.header.Get("Used"), c.want)
		}
	}
}

func TestBackgroundStreamIsChargedOnce(t *testing.T) {
	const done = `{"id":"r1","status":"completed","background":true,"usage":{"input_tokens":1,"output_tokens":2999}}`
	for _, event := range []string{
		`{"type":"response.created","response":{"id":"r1","status":"queued","background":true}}`,
		`{"type":"response.completed","response":` + done + `}`,
	} {
		s, _ := limitedStage(t, `<llm-token-limit counter-key="k" token-quota="9000" token-quota-period="Yearly" remaining-quota-tokens-header-name="Left" />`,
			func(w http.ResponseWriter, r *http.Request) {
				contentType, body := "application/json", done
				if r.Method == http.MethodPost {
					contentType, body = "text/event-stream", "data: "+event+"\n\n"
				}
				w.Header().Set("Content-Type", contentType)
				w.(http.Flusher).Flush()
				io.WriteString(w, body)
			})
		s.ask("POST", "/a/responses", `{"input":"one","background":true,"stream":true,"max_output_tokens":5000}`)
		if got := s.ask("GET", "/a/responses/r1", "").header.Get("Left"); got != "6000" {
			t.Errorf("after %s: got %s tokens left, want 6000", event, got)
		}
	}
}

func TestUnusedDepositIsRefundedOnce(t *testing.T) {
	const (
		queued = `{"id":"r1","object":"response","status":"queued","background":true,"usage":null}`
		done   = `{"id":"r1","status":"completed","background":true,"usage":{"input_tokens":1,"output_tokens":499}}`
		limit  = `<llm-token-limit counter-key="@(context.Request.Url.QueryString)" token-quota="9000"
			token-quota-period="Yearly" remaining-quota-tokens-header-name="Left" />`
	)
	responses := make(chan string, 1)
	s, _ := limitedStage(t, limit, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		io.WriteString(w, <-responses)
	})
	for _, c := range []struct{ name, gateway, method, path, body, response, want string }{
		{"deposit", "a", "POST", "/responses", `{"input":"one","max_output_tokens":4999}`, queued, "4000"},
		{"poll", "a", "GET", "/responses/r1", "", queued, "4000"},
		{"another key", "a", "GET", "/responses/r1?other", "", done, "9000"},
		{"another gateway", "b", "GET", "/responses/r1", "", done, "4000"},
		{"result", "a", "GET", "/responses/r1", "", done, "8500"},
		{"result again", "a", "GET", "/responses/r1", "", done, "8500"},
	} {
		s.config.Deployment.InstanceID = c.gateway
		s.apply()
		responses <- c.response
		if o := s.ask(c.method, "/a"+c.path, c.body); o.header.Get("Left") != c.want {
			t.Fatalf("%s: got status %d and %q tokens left, want %s", c.name, o.status, o.header.Get("Left"), c.want)
		}
	}
}

func TestStreamWithoutEstimation(t *testing.T) {
	s, _ := limitedStage(t, `<llm-token-limit counter-key="k" tokens-per-minute="50" estimate-prompt-tokens="false" />`, fakeModel)
	s.expectStatuses("/a", `{"stream":true,"prompt":"`+strings.Repeat("word ", 100)+`"}`, 200, 200, 429)
}
