package integration

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/internal/testing/longtest"
	"meridian/node"
	"meridian/node/report/notify"
)

// receiver is a webhook server that records notifications.
type receiver struct {
	*httptest.Server
	mu      sync.Mutex
	refuses bool
	got     []delivered
}

// delivered is a request to a receiver.
type delivered struct {
	id, text string
	accepted bool
}

func newReceiver(t *testing.T) *receiver {
	t.Helper()
	r := &receiver{}
	r.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		body, err := io.ReadAll(q.Body)
		var event struct{ Data struct{ Text string } }
		if err != nil || json.Unmarshal(body, &event) != nil {
			t.Errorf("got %s, %v; want JSON", body, err)
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		r.got = append(r.got, delivered{q.Header.Get("Webhook-Id"), event.Data.Text, !r.refuses})
		if r.refuses {
			http.Error(w, "no room at "+q.URL.Path, http.StatusServiceUnavailable)
		}
	}))
	t.Cleanup(r.Close)
	return r
}

func (r *receiver) refuse(on bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.refuses = on
}

// with returns the requests that contain a text.
func (r *receiver) with(text string) (out []delivered) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, d := range r.got {
		if strings.Contains(d.text, text) {
			out = append(out, d)
		}
	}
	return out
}

func notifySoon(o *node.Options) {
	o.Test.Notices = notify.Timing{Startup: time.Second, Batch: 100 * time.Millisecond}
}

// startWithOverride starts a node and disables shop/a, which causes a notification.
func startWithOverride(t *testing.T, w *nodeDir) *node.Node {
	t.Helper()
	n := w.start(t, notifySoon)
	wait(t, "the record of what is known", func() bool { return len(recordsOf(n, "notice")) == 1 })
	must[api.Change](t)(n.Declare.Overrides.Switch(t.Context(), []api.Switch{{Object: "endpoint/shop/a", Property: "endpointStatus", Text: "Disabled"}}, api.ChangeOptions{By: "alice", Wait: api.WaitReachable, Timeout: patience}))
	return n
}

// TestNotifications checks that one of three nodes sends notifications, and that another takes over
// with the same message when it stops.
func TestNotifications(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	r := newReceiver(t)
	list := threeRegions()
	for _, m := range list {
		m.edit = notifySoon
	}
	c := startRegions(t, threePlaces+"notifications: [{name: ops, type: Webhook, url: \""+r.URL+"/token-of-the-channel\", events: [orders, problems]}]\n", list)
	eu, jp := c.list[1], c.list[2]
	wait(t, "the record of what is known", func() bool { return len(recordsOf(jp.Node, "notice")) == 1 })

	jp.mustSetDisabled(t, "westeurope", true)
	const first = "westeurope is disabled, by alice: test"
	wait(t, "the order is told", func() bool { return len(r.with(first)) > 0 })

	r.refuse(true)
	eu.mustSetDisabled(t, "westeurope", false)
	const second = "westeurope is enabled, by alice: test"
	wait(t, "the receiver is reported to refuse, at another node", func() bool {
		text := problem(must[api.Status](t)(jp.API.Views.Status(t.Context())), "notification_failing")
		if strings.Contains(text, "token-of") {
			t.Fatalf("got %q, want no part of the URL", text)
		}
		return strings.Contains(text, "503 Service Unavailable: no room at ***")
	})
	c.down(t, c.list[0])
	r.refuse(false)
	wait(t, "another node goes on", func() bool {
		all := r.with(second)
		return len(all) > 0 && all[len(all)-1].accepted
	})
	if all := r.with(second); all[0].id == "" || all[0].id != all[len(all)-1].id {
		t.Errorf("got %+v, want one id", all)
	}
	wait(t, "the loss is told", func() bool { return len(r.with("us-1")) > 0 })
	if n := len(r.with(first)); n != 1 {
		t.Errorf("got the first order %d times, want it once", n)
	}

	test := must[api.NotificationTest](t)(jp.Report.Notifier.TestNotification(t.Context(), "ops"))
	if !test.Accepted || test.Node != "jp-1" || test.Answer != "200 OK" {
		t.Errorf("test: got %+v, want it accepted", test)
	}
	_, err := jp.Report.Notifier.TestNotification(t.Context(), "nobody")
	wantRefusal(t, "test of nobody", err, api.NotFound, "nobody")
	for _, m := range list {
		if strings.Contains(m.files.log.String(), "token-of-the-channel") {
			t.Errorf("log of %s: got the receiver's URL", m.name)
		}
	}
}

// TestReceiverRetries checks that a busy receiver's retry delay is respected, that a hung
// receiver is retried, and that neither delays a third.
func TestReceiverRetries(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	var mu sync.Mutex
	asked := map[string][]time.Time{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body) // otherwise the server misses the cancellation
		mu.Lock()
		asked[r.URL.Path] = append(asked[r.URL.Path], time.Now())
		first := len(asked[r.URL.Path]) == 1
		mu.Unlock()
		switch {
		case first && r.URL.Path == "/busy":
			w.Header().Set("Retry-After", "12")
			w.WriteHeader(http.StatusTooManyRequests)
		case first && r.URL.Path == "/hangs":
			<-r.Context().Done()
		}
	}))
	t.Cleanup(server.Close)
	times := func(path string) []time.Time {
		mu.Lock()
		defer mu.Unlock()
		return asked[path]
	}
	w := newNodeDir(t, plain("192.0.2.1")+strings.ReplaceAll(`
notifications:
  - {name: busy, type: Webhook, url: "URL/busy", events: [orders]}
  - {name: hangs, type: Webhook, url: "URL/hangs", events: [orders]}
  - {name: well, type: Webhook, url: "URL/well", events: [orders]}
`, "URL", server.URL))
	n := startWithOverride(t, w)
	wait(t, "all are asked", func() bool { return len(times("/busy")) > 0 && len(times("/hangs")) > 0 && len(times("/well")) > 0 })
	wait(t, "the busy one is asked again", func() bool { return len(times("/busy")) == 2 })
	if got := times("/busy"); got[1].Sub(got[0]) < 12*time.Second {
		t.Errorf("busy: asked again after %v, want 12 s or more", got[1].Sub(got[0]))
	}
	wait(t, "the one that hangs is asked again", func() bool { return len(times("/hangs")) == 2 })
	wait(t, "all have the message", func() bool {
		for _, r := range must[[]api.Notification](t)(n.Report.Notifier.Notifications(t.Context())) {
			if r.Waiting > 0 || r.Error != "" {
				return false
			}
		}
		return true
	})
	if got := len(times("/well")); got != 1 {
		t.Errorf("well: asked %d times, want once", got)
	}
}

// TestRejectedNotification: a message that is rejected with a permanent status is sent
// once and does not delay the next one. The loss stays visible until a test succeeds.
func TestRejectedNotification(t *testing.T) {
	t.Parallel()
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if got, want := r.Header.Get("Content-Type"), "application/cloudevents+json; charset=utf-8"; got != want {
			t.Errorf("got Content-Type %q, want %q", got, want)
		}
		if requests.Add(1) == 1 {
			http.Error(w, "invalid payload", http.StatusBadRequest)
		}
	}))
	t.Cleanup(server.Close)
	n := startWithOverride(t, newNodeDir(t, plain("192.0.2.1")+"\nnotifications: [{name: ops, type: Webhook, url: \""+server.URL+"\", events: [orders]}]\n"))
	ops := func() api.Notification {
		return must[[]api.Notification](t)(n.Report.Notifier.Notifications(t.Context()))[0]
	}
	warning := func() string {
		return problem(must[api.Status](t)(n.API.Views.Status(t.Context())), "notification_dropped")
	}
	wait(t, "the queue is empty after the first request", func() bool { return requests.Load() > 0 && ops().Waiting == 0 })
	if got := requests.Load(); got != 1 {
		t.Fatalf("got %d requests, want 1", got)
	}

	must[api.Change](t)(n.Declare.Overrides.Switch(t.Context(), []api.Switch{{Object: "endpoint/shop/a", Property: "endpointStatus", Text: "Enabled"}}, api.ChangeOptions{By: "bob", Wait: api.WaitReachable, Timeout: patience}))
	wait(t, "the next message is accepted", func() bool { return requests.Load() > 1 && ops().Error == "" })
	if d := ops().Dropped; d == nil || d.Count != 1 || !strings.Contains(d.Text, "alice") || !strings.Contains(d.Reason, "400 Bad Request: invalid payload") {
		t.Errorf("got %+v, want the first message and the response to it", d)
	}
	if got := warning(); !strings.Contains(got, "ops missed 1 message") {
		t.Errorf("got status problem %q, want the dropped message", got)
	}

	must[api.NotificationTest](t)(n.Report.Notifier.TestNotification(t.Context(), "ops"))
	if got := warning(); got != "" || ops().Dropped != nil {
		t.Errorf("after a test: got %q and %+v, want both cleared", got, ops().Dropped)
	}
}

// TestReceiverRemoved checks that removing a receiver from the plan drops only its own queued
// messages.
func TestReceiverRemoved(t *testing.T) {
	t.Parallel()
	old, kept := newReceiver(t), newReceiver(t)
	old.refuse(true)
	kept.refuse(true)
	one := plain("192.0.2.1") + "\nnotifications:\n  - {name: kept, type: Webhook, url: \"" + kept.URL + "\", events: [orders]}\n"
	both := one + "  - {name: old, type: Webhook, url: \"" + old.URL + "\", events: [orders]}\n"
	w := newNodeDir(t, both)
	n := startWithOverride(t, w)
	wait(t, "both have refused", func() bool { return len(old.with("shop/a")) > 0 && len(kept.with("shop/a")) > 0 })

	w.write(t, "service.yaml", one)
	must[api.AnswerChanges](t)(n.Declare.Plans.Loader.Reload(t.Context()))
	wait(t, "the message waits for the other one alone", func() bool {
		return strings.Contains(string(recordsOf(n, "notice")[0]), `["kept"]`)
	})
	if got := must[[]api.Notification](t)(n.Report.Notifier.Notifications(t.Context())); len(got) != 1 || got[0].Waiting != 1 {
		t.Errorf("got %+v, want one receiver with one message waiting", got)
	}
}
