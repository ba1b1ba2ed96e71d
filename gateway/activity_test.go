package gateway

import (
	"context"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"meridian/gateway/disposition"
	"meridian/internal/testing/longtest"
)

const (
	standbyFacts   = disposition.Inactive | disposition.ActiveElsewhere
	switchingFacts = disposition.Inactive | disposition.Switching
)

// scriptedActivity moves on to its next facts whenever a request waits.
type scriptedActivity struct {
	script []disposition.Facts
	peer   string
	fence  func() error
	waits  atomic.Int32
	abort  atomic.Pointer[func()]
}

func (a *scriptedActivity) of(string) Activity { return a }

func (a *scriptedActivity) Facts() (disposition.Facts, []Peer) {
	facts := a.script[min(int(a.waits.Load()), len(a.script)-1)]
	if facts == standbyFacts {
		return facts, []Peer{{Node: a.peer, Location: "b"}}
	}
	return facts, nil
}

func (a *scriptedActivity) Wait(context.Context, time.Time) bool {
	return int(a.waits.Add(1)) < len(a.script)
}

func (a *scriptedActivity) Enter(abort func()) (leave func(bool), ok bool) {
	a.abort.Store(&abort)
	return func(bool) {}, true
}

func (a *scriptedActivity) Fence() func() error { return a.fence }

// repeats responds with a prefix and the request's body.
func repeats(prefix string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		_, _ = io.WriteString(w, prefix+string(body))
	})
}

func TestRequestsFollowTheActiveLocation(t *testing.T) {
	longtest.MarkUnlessRace(t)
	type script = []disposition.Facts
	const active, refused = disposition.Active, string(ReasonNoActive)
	for name, test := range map[string]struct {
		here, there script
		peer, want  string
	}{
		"active":                  {script{active}, script{switchingFacts}, "", "here:body"},
		"standby":                 {script{standbyFacts}, script{active}, "on-1", "there:body"},
		"becomes active":          {script{switchingFacts, active}, script{switchingFacts}, "", "here:body"},
		"becomes a standby":       {script{switchingFacts, standbyFacts}, script{active}, "on-1", "there:body"},
		"replaces a lost peer":    {script{standbyFacts, active}, script{active}, "lost", "here:body"},
		"is held by the peer":     {script{standbyFacts}, script{switchingFacts, active}, "on-1", "there:body"},
		"is refused by the peer":  {script{standbyFacts}, script{switchingFacts}, "on-1", refused},
		"waits too long":          {script{switchingFacts}, script{active}, "", refused},
		"has no active location":  {script{disposition.Inactive}, script{active}, "", refused},
		"cannot reach the active": {script{standbyFacts}, script{active}, "lost", refused},
	} {
		t.Run(name, func(t *testing.T) {
			for _, client := range []*http.Client{h1(t), h2c(t)} {
				a, b := &scriptedActivity{script: test.here, peer: test.peer}, &scriptedActivity{script: test.there}
				p := newRelayPair(t, backend(t, repeats("here:")), backend(t, repeats("there:")), func(off, on *Options) {
					off.ActivityOf, on.ActivityOf = a.of, b.of
				})
				p.route.set(Route{})
				req, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, p.url(), strings.NewReader("body"))
				req.Header.Set(headerProbe, "1") // the header alone grants nothing
				res, got := do(t, client, req)
				if res.StatusCode != http.StatusOK {
					got = res.Header.Get(headerReason)
				}
				if got != test.want {
					t.Errorf("%s: got %q, want %q", res.Proto, got, test.want)
				}
			}
		})
	}
}

func TestFenceStopsARequestBody(t *testing.T) {
	for _, replaced := range []error{nil, io.ErrClosedPipe} {
		a := &scriptedActivity{script: []disposition.Facts{disposition.Active}, fence: func() error { return replaced }}
		g := start(t, Options{Local: backend(t, repeats("")), Router: routeFunc(here), ActivityOf: a.of})
		url := "http://" + g.Addrs()[0].String()
		req, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, url, strings.NewReader("body"))
		if _, got := do(t, h1(t), req); (got == "body") != (replaced == nil) {
			t.Errorf("with the fence's result %v: got %q", replaced, got)
		}
	}
}

// stalledBackend neither reads a request nor responds to it.
type stalledBackend struct{ started, ended chan struct{} }

func (b stalledBackend) RoundTrip(r *http.Request) (*http.Response, error) {
	close(b.started)
	<-r.Context().Done()
	close(b.ended)
	return nil, r.Context().Err()
}

func TestAbortEndsARequestAtItsBackend(t *testing.T) {
	for name, client := range map[string]*http.Client{"HTTP/1.1": h1(t), "HTTP/2": h2c(t)} {
		a := &scriptedActivity{script: []disposition.Facts{disposition.Active}}
		local := stalledBackend{make(chan struct{}), make(chan struct{})}
		g := start(t, Options{Local: local, Router: routeFunc(here), ActivityOf: a.of})
		go func() {
			<-local.started
			(*a.abort.Load())()
		}()
		res, err := client.Post("http://"+g.Addrs()[0].String(), "text/plain", strings.NewReader("body"))
		if err == nil {
			res.Body.Close()
			t.Errorf("%s: got %s, want an aborted request", name, res.Status)
		}
		select {
		case <-local.ended:
		case <-time.After(10 * time.Second):
			t.Errorf("%s: the request is still open at the backend", name)
		}
	}
}
