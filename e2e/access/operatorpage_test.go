//go:build linux

package access

import (
	"bufio"
	"context"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// dashboardClient uses the dashboard's session without a browser.
type dashboardClient struct {
	*http.Client
	at string
}

func newDashboardClient(t *testing.T, r *harness.Region) dashboardClient {
	t.Helper()
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	return dashboardClient{&http.Client{Jar: jar, Timeout: 10 * time.Second}, "http://" + r.AdminAddress()}
}

// do returns the answer to a request, after redirects.
func (v dashboardClient) do(t *testing.T, req *http.Request) (int, string) {
	t.Helper()
	resp, err := v.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }() // the body was only read
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(body)
}

func (v dashboardClient) request(t *testing.T, method, path, body string) *http.Request {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, v.at+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	return req
}

// login logs in with a token and returns the page.
func (v dashboardClient) login(t *testing.T, token string) (int, string) {
	t.Helper()
	req := v.request(t, http.MethodPost, "/login", url.Values{"token": {token}}.Encode())
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	return v.do(t, req)
}

// checkPage uses the dashboard's session: logging in, switching, and following what
// happens. TestDashboard uses it in a browser.
func checkPage(t *testing.T, c *harness.Cluster, tokens map[string]string) {
	at, of := c.Regions[0], c.Regions[2]
	nobody := newDashboardClient(t, at)
	if status, body := nobody.do(t, nobody.request(t, http.MethodGet, "/", "")); status != http.StatusOK || !strings.Contains(body, `action="/login"`) || strings.Contains(body, of.Display) {
		t.Errorf("without a token: got %d %s, want a form to log in and nothing else", status, body)
	}
	if status, body := nobody.login(t, "wrong"); status != http.StatusUnauthorized || !strings.Contains(body, `role="alert"`) {
		t.Errorf("wrong token: got %d %s, want 401 and the form again", status, body)
	}
	viewer := newDashboardClient(t, at)
	if status, body := viewer.login(t, tokens["viewer"]); status != http.StatusOK || !strings.Contains(body, `data-switch="false"`) {
		t.Errorf("as a viewer: got %d %s, want the page without buttons", status, body)
	}
	operator := newDashboardClient(t, at)
	status, body := operator.login(t, tokens["operator"])
	csrf := regexp.MustCompile(`<meta name="csrf" content="([^"]+)">`).FindStringSubmatch(body)
	if status != http.StatusOK || !strings.Contains(body, `data-switch="true"`) || csrf == nil {
		t.Fatalf("as an operator: got %d %s, want the page with buttons", status, body)
	}
	events := operator.follow(t)
	if status, body := operator.toggle(t, of.ID, "true", ""); status != http.StatusForbidden {
		t.Errorf("without the page's secret: got %d %s, want 403", status, body)
	}
	if status, body := operator.toggle(t, of.ID, "true", csrf[1]); status != http.StatusOK && status != http.StatusAccepted {
		t.Fatalf("switching: got %d %s, want 200 or 202", status, body)
	}
	seen := ""
	hosttest.Eventually(t, harness.ConvergeTime, "event of the switch", func() (bool, string) { // other events may come first
		select {
		case line := <-events:
			seen += line + "\n"
			return strings.Contains(line, "switched") && strings.Contains(line, of.ID), seen
		default:
			return false, seen
		}
	})
	if status, body := operator.toggle(t, of.ID, "false", csrf[1]); status != http.StatusOK && status != http.StatusAccepted {
		t.Errorf("switching back: got %d %s, want 200 or 202", status, body)
	}
	harness.AwaitDisabled(t, harness.ConvergeTime, of.ID, false, c.Regions...) // this one may be killed next
	operator.do(t, operator.request(t, http.MethodPost, "/logout", ""))
	if status, body := operator.toggle(t, of.ID, "true", csrf[1]); status != http.StatusUnauthorized {
		t.Errorf("after logging out: got %d %s, want 401", status, body)
	}
}

// toggle switches a location as the page's script does.
func (v dashboardClient) toggle(t *testing.T, location, disable, csrf string) (int, string) {
	t.Helper()
	req := v.request(t, http.MethodPatch, "/v1/locations/"+location+"?wait=none", `{"disableGateway": `+disable+`, "reason": "page"}`)
	req.Header.Set("Content-Type", "application/json")
	if csrf != "" {
		req.Header.Set("Meridian-Csrf", csrf)
	}
	return v.do(t, req)
}

// follow reads the stream of events from now on.
func (v dashboardClient) follow(t *testing.T) <-chan string {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	req := v.request(t, http.MethodGet, "/v1/events", "").WithContext(ctx)
	req.Header.Set("Accept", "text/event-stream")
	req.Header.Set("Last-Event-Id", v.lastEvent(t))
	stream := http.Client{Jar: v.Jar}
	resp, err := stream.Do(req)
	if err != nil {
		cancel()
		t.Fatal(err)
	}
	if kind := resp.Header.Get("Content-Type"); !strings.HasPrefix(kind, "text/event-stream") {
		t.Errorf("the stream is %q, want text/event-stream", kind)
	}
	out, done := make(chan string), make(chan struct{})
	go func() {
		defer close(done)
		for lines := bufio.NewScanner(resp.Body); lines.Scan(); {
			data, ok := strings.CutPrefix(lines.Text(), "data: ")
			if !ok {
				continue
			}
			select {
			case out <- data:
			case <-ctx.Done():
				return
			}
		}
	}()
	t.Cleanup(func() {
		cancel()
		<-done
		_ = resp.Body.Close() // the body was only read
	})
	return out
}

// lastEvent is the id of the newest event.
func (v dashboardClient) lastEvent(t *testing.T) string {
	t.Helper()
	_, body := v.do(t, v.request(t, http.MethodGet, "/v1/events", ""))
	ids := regexp.MustCompile(`"id":"([^"]+)"`).FindAllStringSubmatch(body, -1)
	if len(ids) == 0 {
		t.Fatalf("no event has an id in %s", body)
	}
	return ids[len(ids)-1][1]
}
