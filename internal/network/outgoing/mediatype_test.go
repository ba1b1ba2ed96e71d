package outgoing

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

func TestPostFallsBackToPlainJSON(t *testing.T) {
	for accepted, want := range map[string]struct {
		requests  int32
		delivered bool
	}{"application/cloudevents+json": {1, true}, "application/json": {2, true}, "text/plain": {2, false}} {
		var requests atomic.Int32
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if requests.Add(1); !strings.HasPrefix(r.Header.Get("Content-Type"), accepted) {
				w.WriteHeader(http.StatusUnsupportedMediaType)
			}
		}))
		m := Message{URL: s.URL, Body: []byte("{}"), Type: "application/cloudevents+json", Timeout: time.Minute}
		_, err := Post(t.Context(), s.Client().Transport, &m)
		s.Close()
		if (err == nil) != want.delivered || requests.Load() != want.requests {
			t.Errorf("receiver of %s: got %v after %d requests, want %+v", accepted, err, requests.Load(), want)
		}
	}
}
