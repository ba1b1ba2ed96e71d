package kubetest

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// Server is a fake API server. It supports a field selector for the name, and a label
// selector for one label.
type Server struct {
	Kubeconfig string // path of a kubeconfig file for the namespace "default"

	t       testing.TB
	mu      sync.Mutex
	events  []event // the resourceVersion of events[i] is i+1
	failure int
	changed chan struct{} // closed and replaced at each change
}

type event struct {
	Type   string         `json:"type"`
	Object map[string]any `json:"object"`

	collection, name string
	labels           map[string]any
}

// New starts a server that stops when the test ends.
func New(t testing.TB) *Server {
	t.Helper()
	s := &Server{t: t, Kubeconfig: filepath.Join(t.TempDir(), "kubeconfig"), changed: make(chan struct{})}
	server := httptest.NewServer(http.HandlerFunc(s.serve))
	t.Cleanup(func() {
		s.Fail(http.StatusServiceUnavailable)
		server.Close()
	})
	text := fmt.Appendf(nil, `current-context: test
contexts: [{name: test, context: {cluster: test, user: test}}]
clusters: [{name: test, cluster: {server: %q}}]
users: [{name: test, user: {token: test}}]
`, server.URL)
	if err := os.WriteFile(s.Kubeconfig, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return s
}

// Put creates or replaces an object, which is given as JSON.
func (s *Server) Put(resource, namespace, name, object string) {
	e := event{Type: "MODIFIED", collection: namespace + "/" + resource, name: name}
	if err := json.Unmarshal([]byte(object), &e.Object); err != nil {
		s.t.Fatalf("%s %s: %v", resource, name, err)
	}
	metadata, _ := e.Object["metadata"].(map[string]any)
	e.labels, _ = metadata["labels"].(map[string]any)
	s.record(e)
}

// Delete removes an object.
func (s *Server) Delete(resource, namespace, name string) {
	s.record(event{Type: "DELETED", Object: map[string]any{}, collection: namespace + "/" + resource, name: name})
}

// NoResponse is a status for Fail that holds new requests until Fail is called again.
const NoResponse = -1

// Fail ends all watches and responds to new requests with an HTTP status. The status 0
// restores normal operation.
func (s *Server) Fail(status int) { s.change(func() { s.failure = status }) }

func (s *Server) record(e event) {
	s.change(func() {
		e.Object["metadata"] = map[string]any{"name": e.name, "labels": e.labels, "resourceVersion": strconv.Itoa(len(s.events) + 1)}
		s.events = append(s.events, e)
	})
}

func (s *Server) change(apply func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	apply()
	close(s.changed)
	s.changed = make(chan struct{})
}

func (s *Server) state() (events []event, failure int, changed <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.events, s.failure, s.changed
}

func (e *event) matches(r *http.Request) bool {
	field := r.FormValue("fieldSelector")
	label, value, _ := strings.Cut(r.FormValue("labelSelector"), "=")
	return strings.HasSuffix(r.URL.Path, "/v1/namespaces/"+e.collection) &&
		(field == "" || field == "metadata.name="+e.name) && (label == "" || e.Type == "DELETED" || e.labels[label] == value)
}

func (s *Server) serve(w http.ResponseWriter, r *http.Request) {
	events, failure, changed := s.state()
	for failure == NoResponse {
		<-changed
		events, failure, changed = s.state()
	}
	if failure != 0 {
		http.Error(w, http.StatusText(failure), failure)
		return
	}
	if r.FormValue("watch") != "" {
		s.watch(w, r)
		return
	}
	objects := map[string]any{}
	for _, e := range events {
		switch {
		case !e.matches(r):
		case e.Type == "DELETED":
			delete(objects, e.name)
		default:
			objects[e.name] = e.Object
		}
	}
	_ = json.NewEncoder(w).Encode(map[string]any{
		"metadata": map[string]string{"resourceVersion": strconv.Itoa(len(events))}, "items": slices.Collect(maps.Values(objects)),
	})
}

func (s *Server) watch(w http.ResponseWriter, r *http.Request) {
	next, _ := strconv.Atoi(r.FormValue("resourceVersion"))
	out := json.NewEncoder(w)
	for {
		events, failure, changed := s.state()
		if failure != 0 {
			_ = out.Encode(event{Type: "ERROR", Object: map[string]any{"code": failure, "message": http.StatusText(failure)}})
			return
		}
		for ; next < len(events); next++ {
			if events[next].matches(r) {
				_ = out.Encode(events[next])
			}
		}
		_ = http.NewResponseController(w).Flush()
		select {
		case <-changed:
		case <-r.Context().Done():
			return
		}
	}
}
