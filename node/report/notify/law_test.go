package notify

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/internal/testing/clocktest"
	"meridian/internal/testing/longtest"
	"meridian/node/base/members"
	"meridian/node/base/members/nodereport"
	"meridian/node/base/problems"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// pagedWorld is a sender with a pager, a webhook and one other node. It must run in a bubble.
type pagedWorld struct {
	members.Peers
	t *testing.T
	n *Notifier

	peer problems.Tracker

	mu       sync.Mutex
	standby  bool                       // another node is the sender
	outage   outage                     // of both receivers
	problems map[string]api.Problem     // of the sender, by subject
	remote   []api.Problem              // of the other node
	alerts   map[string]map[string]bool // the pager's open alerts, with the subjects that were critical
	pages    int                        // critical alerts that the pager has opened
	tickets  map[string]Notice          // the webhook's open problems, by incident and subject
	received map[string]bool            // IDs of the webhook's events
}

type outage int

const (
	noOutage outage = iota
	refusing
	responsesLost // requests take effect, but the sender sees an error
)

func startPagedWorld(t *testing.T) *pagedWorld {
	t.Helper()
	f := nodetest.New(t)
	l := nodetest.Live(t, nodetest.Header+`notifications:
  - {name: hook, type: Webhook, url: "https://hooks.test/in"}
  - {name: pager, type: Webhook, url: "https://pager.test/in"}
`)
	l.Service.Notifications[1].Type = "PagerDuty"
	w := &pagedWorld{
		Peers: f.Members, t: t, problems: map[string]api.Problem{},
		alerts: map[string]map[string]bool{}, tickets: map[string]Notice{}, received: map[string]bool{},
	}
	var err error
	w.n, err = New(Options{
		Node: nodetest.Name, Timing: DefaultTiming(), Records: f.Records, Heads: f.Heads, Members: w, Owners: w,
		Group: f.Group, Logger: f.Logger, Registerer: f.Registry, Event: f.Event, Transport: w, Findings: w.findings,
		Causes:        oneCauseEach,
		LacksMajority: func() bool { return false },
		Serving:       func() (*snapshot.Live, error) { return l, nil },
		Drills:        func(context.Context, int) (api.Drills, error) { return api.Drills{}, nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	w.n.Start()
	time.Sleep(20*time.Second + pollInterval/2)
	return w
}

func (w *pagedWorld) Candidates(routing.LocationName, members.Filter) []cluster.NodeID {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.standby {
		return []cluster.NodeID{"eu"}
	}
	return []cluster.NodeID{w.n.table.Any.ID()}
}

func (w *pagedWorld) findings() (out problems.Findings) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range w.problems {
		out.Common = append(out.Common, p)
	}
	return out
}

func (w *pagedWorld) Registered() []members.Registration {
	peer := members.Registration{ID: "eu"}
	peer.Name, peer.State = "eu", intent.Active
	return []members.Registration{peer}
}

func (w *pagedWorld) Reports() map[cluster.NodeID]members.Report {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.peer.Poll(func() []api.Problem { return w.remote }, nil)
	f := w.peer.Findings()
	report := nodereport.Report{Own: f.Own, Critical: f.Critical, ProblemsDigest: f.Digest}
	return map[cluster.NodeID]members.Report{"eu": {Report: report, LastSeen: time.Now()}}
}

func (w *pagedWorld) CallAlive(ctx context.Context, _ cluster.NodeID, _ string, _ []byte) ([]byte, error) {
	peer := &Notifier{opts: Options{Findings: w.peer.Findings}}
	response, _ := peer.serveProblems(ctx, "", struct{}{})
	return json.Marshal(response)
}

func (w *pagedWorld) RoundTrip(r *http.Request) (*http.Response, error) {
	body, _ := io.ReadAll(r.Body)
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case w.outage == refusing:
	case r.URL.Host == "pager.test":
		w.receiveAlert(body)
	default:
		w.receiveEvent(body)
	}
	response := httptest.NewRecorder()
	if w.outage != noOutage {
		response.WriteHeader(http.StatusBadGateway)
	}
	return response.Result(), nil
}

func (w *pagedWorld) receiveAlert(body []byte) {
	var a alert
	if err := json.Unmarshal(body, &a); err != nil {
		w.t.Error(err)
	}
	if a.Action == "resolve" {
		delete(w.alerts, a.DedupKey)
		return
	}
	if w.alerts[a.DedupKey] == nil {
		w.alerts[a.DedupKey] = map[string]bool{}
		if a.Payload.Severity == critical {
			w.pages++
		}
	}
	if a.Payload.Severity == critical {
		for word := range strings.FieldsSeq(strings.Join(slices.Concat(a.Payload.Details.Lines, a.Payload.Details.Subjects), " ")) {
			w.alerts[a.DedupKey][strings.TrimPrefix(word, "node/eu/")] = true
		}
	}
}

func (w *pagedWorld) receiveEvent(body []byte) {
	var e event
	if err := json.Unmarshal(body, &e); err != nil || len(e.Data.Notices) > maxNotices {
		w.t.Errorf("got %d notices and error %v, want at most %d", len(e.Data.Notices), err, maxNotices)
	}
	if w.received[e.ID] {
		return
	}
	w.received[e.ID] = true
	for _, n := range e.Data.Notices {
		switch {
		case n.State == begun:
			w.tickets[n.Incident+n.Subject] = n
		case n.Kind == incidentClosed:
			for key, open := range w.tickets {
				if open.Incident == n.Incident {
					delete(w.tickets, key)
				}
			}
		default:
			delete(w.tickets, n.Incident+n.Subject)
		}
	}
}

// after applies a change and lets d pass.
func (w *pagedWorld) after(d time.Duration, change func()) {
	w.mu.Lock()
	change()
	w.mu.Unlock()
	time.Sleep(d)
}

// set gives the sender problems with the numbers from first to last.
func (w *pagedWorld) set(severity string, first, last int) {
	for i := first; i <= last; i++ {
		subject := fmt.Sprint("backend/b", i)
		text := subject + " fails " + strings.Repeat("<", i%3*100) // JSON needs six bytes for each
		w.problems[subject] = api.Problem{Severity: severity, Code: "backends_out", Subject: subject, Text: text}
	}
}

// failOver makes the sender resume from the replicated record, as another node would.
func (w *pagedWorld) failOver() {
	w.after(2*time.Second, func() { w.standby = true })
	w.n.mu.Lock()
	w.n.state = nil
	w.n.mu.Unlock()
	w.after(0, func() { w.standby = false })
}

// drain waits until the receivers have everything.
func (w *pagedWorld) drain() {
	w.after(15*time.Second, func() { w.outage = noOutage })
	for began := time.Now(); len(w.n.record().Queue) > 0; time.Sleep(time.Second) {
		if time.Since(began) > 15*time.Minute {
			w.t.Fatalf("got %d queued messages, want none", len(w.n.record().Queue))
		}
	}
}

// wantCriticalSent checks that both receivers have an open critical alert for each critical problem.
func (w *pagedWorld) wantCriticalSent() {
	w.t.Helper()
	w.drain()
	all := w.findings().Common
	w.mu.Lock()
	defer w.mu.Unlock()
	paged, ticketed := map[string]bool{}, map[string]bool{}
	for _, subjects := range w.alerts {
		for subject := range subjects {
			paged[subject] = true
		}
	}
	for _, n := range w.tickets {
		subject := strings.TrimPrefix(n.Subject, "node/eu/")
		ticketed[subject] = ticketed[subject] || isCritical(n)
	}
	for _, p := range append(all, w.remote...) {
		if p.Severity == critical && (!paged[p.Subject] || !ticketed[p.Subject]) {
			w.t.Fatalf("%s: paged %t, at the webhook %t; want both", p.Subject, paged[p.Subject], ticketed[p.Subject])
		}
	}
}

// wantAllResolved ends all problems, and checks that no alert stays open.
func (w *pagedWorld) wantAllResolved() {
	w.t.Helper()
	w.after(0, func() { clear(w.problems); w.remote = nil })
	w.drain()
	w.after(0, func() {
		if len(w.alerts)+len(w.tickets) > 0 {
			w.t.Errorf("got %d open alerts and %d open problems at the webhook, want none", len(w.alerts), len(w.tickets))
		}
	})
}

// randomChange changes the problems or the receivers.
func (w *pagedWorld) randomChange(r *rand.Rand) {
	first := r.IntN(300)
	last := first + []int{0, 0, 5, 200}[r.IntN(4)]
	switch r.IntN(8) {
	case 0, 1:
		w.set(warning, first, last)
	case 2, 3:
		w.set(critical, first, last)
	case 4, 5:
		for i := first; i <= last+50; i++ {
			delete(w.problems, fmt.Sprint("backend/b", i))
		}
	case 6:
		w.remote = nil
		for i := range r.IntN(30) {
			code := []string{"listener_missing", "plan_refused"}[i%2] // only the first is specific to a node
			subject := fmt.Sprint("remote/", first%4+i)
			w.remote = append(w.remote, api.Problem{Severity: critical, Code: code, Subject: subject, Text: subject})
		}
	default:
		w.outage = outage(r.IntN(3))
	}
}

// TestAlertLaws checks on random histories that every lasting critical problem reaches the receivers,
// and that every alert is resolved in the end.
func TestAlertLaws(t *testing.T) {
	longtest.MarkUnlessRace(t)
	for seed := range uint64(6) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			clocktest.Bubble(t, func(t *testing.T) {
				w, r := startPagedWorld(t), rand.New(rand.NewPCG(seed, 0))
				for step := range 36 {
					w.after(time.Duration(1+r.IntN(15))*time.Second, func() { w.randomChange(r) })
					if r.IntN(10) == 0 {
						w.failOver()
					}
					if step%12 == 11 {
						w.wantCriticalSent()
					}
				}
				w.wantAllResolved()
			})
		})
	}
}

func TestWarningBecomesCritical(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		w := startPagedWorld(t)
		w.after(2*time.Minute, func() { w.set(warning, 0, 150) })
		w.after(10*time.Second, func() { w.set(critical, 7, 7) })
		w.after(10*time.Second, func() {
			if w.pages != 1 || len(w.alerts) != 152 {
				t.Errorf("got %d pages and %d alerts, want one page in addition to the warnings", w.pages, len(w.alerts))
			}
			w.set(warning, 7, 7)
			clear(w.alerts) // an operator has resolved them
		})
		w.after(0, func() { w.set(critical, 7, 7) })
		w.wantCriticalSent()
		w.wantAllResolved()
	})
}

// TestLongOutageOfReceivers overflows the queue and outlasts the retries.
func TestLongOutageOfReceivers(t *testing.T) {
	longtest.MarkUnlessRace(t)
	for _, kind := range []outage{refusing, responsesLost} {
		clocktest.Bubble(t, func(t *testing.T) {
			w := startPagedWorld(t)
			w.after(10*time.Second, func() { w.set(critical, 0, 0) })
			w.after(10*time.Second, func() { w.outage = kind; w.set(critical, 3, 6) })
			w.after(10*time.Second, func() { delete(w.problems, "backend/b0"); delete(w.problems, "backend/b3") })
			w.after(10*time.Second, func() { w.set(critical, 9, 9) })
			for range maxQueue {
				w.after(7*time.Second, func() { w.set(critical, 12, 12) })
				w.after(7*time.Second, func() { delete(w.problems, "backend/b12") })
			}
			time.Sleep(retryPeriod)
			receivers, _ := w.n.Notifications(t.Context())
			for _, r := range receivers {
				if r.Waiting > maxQueue || r.Dropped == nil {
					t.Errorf("got %+v, want a bounded queue and reported drops", r)
				}
			}
			w.wantCriticalSent()
			w.wantAllResolved()
		})
	}
}

// TestManyIncidents opens more incidents than the record could list.
func TestManyIncidents(t *testing.T) {
	var m record
	s := &observation{now: time.Now()}
	m.start(s)
	for i := range 3 * maxIncidents {
		p := down(fmt.Sprint(i))
		if i >= maxIncidents+10 {
			p.Severity = critical
		}
		s.problems = append(s.problems, p)
		got := m.compare(s, fmt.Sprintf("%026d", i))
		if wantJoins := i >= maxIncidents && p.Severity == warning || i >= 2*maxIncidents+10; len(got) != 1 || got[0].Joins != wantJoins {
			t.Fatalf("problem %d: got %+v, want one notice with joins %t", i, got, wantJoins)
		}
	}
	m.Failing, m.Dropped = map[string]failure{}, map[string]drops{}
	for i := range 50 {
		name, text := fmt.Sprintf("%063d", i), strings.Repeat("<", maxText)
		m.Failing[name], m.Dropped[name] = failure{Error: text, RetryAt: s.now}, drops{Text: text, Reason: text}
		m.Queue = append(m.Queue, Message{ID: name, Notices: []Notice{{Text: text}}, To: []string{name}})
	}
	for i := range 1000 {
		m.Overrides[fmt.Sprintf("%060d", i)] = s.now
	}
	short := m.shortened(s.now)
	if size := sizeOf(short); size > maxEncoded || !slices.Equal(short.incidents(), m.incidents()) {
		t.Errorf("got %d bytes with %d of %d incidents, want all in %d", size, len(short.incidents()), len(m.incidents()), maxEncoded)
	}
	if short.Overrides == nil || short.Drills == nil || short.Open == nil {
		t.Error("got a nil map, which a receiver may write to")
	}
}

// TestRecordOfOtherSenderWins checks that the alerts of a partition are resolved after it has healed,
// whichever node sends then.
func TestRecordOfOtherSenderWins(t *testing.T) {
	for _, staysSender := range []bool{true, false} {
		clocktest.Bubble(t, func(t *testing.T) {
			w := startPagedWorld(t)
			other := w.n.record()
			other.Sender = "eu"
			w.after(10*time.Second, func() { w.set(critical, 0, 1) })
			w.after(2*time.Second, func() { w.standby = !staysSender; delete(w.problems, "backend/b0") })
			w.n.editRecord(func(m *record) { *m = *other })
			time.Sleep(2 * time.Second)
			w.after(0, func() { w.standby = false })
			w.wantCriticalSent()
			w.wantAllResolved()
		})
	}
}

// TestAlertsGroupedByTimeAreReplaced takes over a record of release 0.6.0 in which one such alert has been
// delivered, and another is still queued.
func TestAlertsGroupedByTimeAreReplaced(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		w := startPagedWorld(t)
		old := func(subject, incident string) Notice {
			return Notice{
				Event: "problems", Kind: "backends_out", State: begun, Severity: critical,
				Subject: subject, Text: subject + " fails", Incident: incident,
			}
		}
		sent, queued := old("backend/b0", "A"), old("backend/b1", "B")
		l, _ := w.n.opts.Serving()
		dedupKey := "meridian/" + l.Service.Name + "/A"
		w.after(2*time.Second, func() {
			w.standby, w.alerts[dedupKey], w.tickets["Abackend/b0"] = true, map[string]bool{}, sent
			w.set(critical, 0, 0)
		})
		w.n.editRecord(func(m *record) {
			m.Sender, m.Open = "eu", map[string]Notice{sent.key(): sent, queued.key(): queued}
			m.Queue = []Message{{ID: "B", At: time.Now(), Notices: []Notice{queued}, To: []string{"hook", "pager"}}}
		})
		w.failOver()
		w.wantCriticalSent()
		w.after(0, func() {
			if w.pages != 2 || len(w.alerts) != 1 || w.alerts[dedupKey] != nil {
				t.Errorf("got %d pages and the alerts %v, want the queued page and one new alert", w.pages, w.alerts)
			}
		})
		w.wantAllResolved()
	})
}
