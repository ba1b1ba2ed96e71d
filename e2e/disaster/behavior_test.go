//go:build linux

package disaster

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"
)

const (
	// probePath is the path of health checks. It ignores a behavior, except that it waits in a queue.
	probePath = "/"
	// failingPath gets an error response in every region.
	failingPath = "/failing"
	// sentHeader has the time at which a scheduled client sent the request.
	sentHeader = "Sent-At"
)

// behavior describes how an application handles HTTP requests.
type behavior struct {
	ErrorPercent int
	Hang         bool
	ServiceTime  time.Duration
	Workers      int           // requests that are handled at a time; unlimited if zero
	RefuseAfter  time.Duration // longest wait for a worker; if zero, requests queue without limit
}

// setBehavior changes the behavior of a running application.
func (r *region) setBehavior(t *testing.T, b behavior) {
	body, _ := json.Marshal(b)
	r.callApplication(t, http.MethodPut, "/behavior", body)
}

// countReceived returns how many requests that clients sent in a period have reached the application,
// including repeated ones.
func (r *region) countReceived(t *testing.T, start, end time.Time) (count int) {
	var times []time.Time
	if err := json.Unmarshal(r.callApplication(t, http.MethodGet, "/received", nil), &times); err != nil {
		t.Fatal(err)
	}
	for _, sent := range times {
		if !sent.Before(start) && sent.Before(end) {
			count++
		}
	}
	return count
}

// callApplication sends a request from inside the region, and returns the body of the response.
func (r *region) callApplication(t *testing.T, method, path string, body []byte) []byte {
	url := "http://" + r.backend.String() + path
	request, _ := http.NewRequestWithContext(t.Context(), method, url, bytes.NewReader(body))
	var conn net.Conn
	var err error
	r.router.Inside(t, func() { conn, err = net.Dial("tcp", r.backend.String()) })
	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(context.Context, string, string) (net.Conn, error) { return conn, err }}
	response, err := transport.RoundTrip(request)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("%s %s in %s: got %v (error %v), want status 200", method, path, r.name, response, err)
	}
	defer response.Body.Close()
	if body, err = io.ReadAll(response.Body); err != nil {
		t.Fatal(err)
	}
	return body
}

// application serves HTTP requests according to a behavior.
type application struct {
	region string

	mu       sync.Mutex
	behavior behavior
	workers  chan struct{}
	draws    []int    // shuffled percentiles, so that errors are random but their share is exact
	received []string // the sentHeader of each request
}

func (a *application) configure(w http.ResponseWriter, r *http.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if err := json.NewDecoder(r.Body).Decode(&a.behavior); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	a.workers, a.draws = make(chan struct{}, a.behavior.Workers), nil
}

func (a *application) listReceived(w http.ResponseWriter, _ *http.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	json.NewEncoder(w).Encode(a.received)
}

func (a *application) drawPercentile() (n int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.draws) == 0 {
		a.draws = rand.Perm(100)
	}
	n, a.draws = a.draws[0], a.draws[1:]
	return n
}

func (a *application) serve(w http.ResponseWriter, r *http.Request) {
	defer io.WriteString(w, a.region)
	io.Copy(io.Discard, r.Body) // the server only notices a closed connection after the body
	a.mu.Lock()
	b, workers := a.behavior, a.workers
	if sent := r.Header.Get(sentHeader); sent != "" {
		a.received = append(a.received, sent)
	}
	a.mu.Unlock()

	probe := r.URL.Path == probePath
	if b.Workers > 0 && (!probe || b.RefuseAfter == 0) {
		var refuse <-chan time.Time
		if b.RefuseAfter > 0 {
			refuse = time.After(b.RefuseAfter)
		}
		select { // a request stays in the queue even if its client has given up
		case workers <- struct{}{}:
			defer func() { <-workers }()
		case <-refuse:
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
	}
	switch {
	case probe:
	case b.Hang:
		<-r.Context().Done()
	case r.URL.Path == failingPath || a.drawPercentile() < b.ErrorPercent:
		w.WriteHeader(http.StatusInternalServerError)
	default:
		<-time.After(b.ServiceTime)
	}
}
