package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"meridian/admin/api"
)

func TestIdentityTokenFileIsReadAgain(t *testing.T) {
	path := filepath.Join(t.TempDir(), "token")
	var o Options
	if err := cmp.Or(os.WriteFile(path, []byte("a.b.1"), 0o600), Credentials{TokenFile: path}.Apply(&o)); err != nil {
		t.Fatal(err)
	}
	s := &tokenSource{token: o.Token, renew: o.RenewToken}
	for _, content := range []string{"a.b.2\n", ""} {
		s.renewed = time.Now().Add(-renewInterval)
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil || s.get(t.Context()) != "a.b.2" {
			t.Errorf("file with %q: got %q, %v; want a.b.2", content, s.token, err)
		}
	}
}

func TestIdentitySkipsNodesThatRefuseIt(t *testing.T) {
	var changes [2]atomic.Int32
	var servers []string
	for i, refusal := range []api.Kind{api.Unauthorized, ""} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method != http.MethodGet {
				changes[i].Add(1)
			} else if refusal != "" {
				w.Header().Set("Content-Type", "application/problem+json")
				w.WriteHeader(refusal.Status())
			}
			fmt.Fprintf(w, `{"code": %q}`, refusal)
		}))
		t.Cleanup(s.Close)
		servers = append(servers, s.URL)
	}
	for n, want := range map[int]api.Kind{1: api.Unauthorized, 2: ""} {
		c, err := New(Options{Servers: servers[:n], Token: api.SessionPrefix + "a"})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := c.DeleteToken(t.Context(), "a", api.ChangeOptions{}); KindOf(err) != want || want == "" && err != nil {
			t.Errorf("%d servers: got %v, want %q", n, err, want)
		}
		c.Close()
	}
	if got := fmt.Sprint(changes[0].Load(), changes[1].Load()); got != "0 1" {
		t.Errorf("the servers got %s changes, want 0 1", got)
	}
}

func TestSessionGoesOnlyToServersThatKnowIt(t *testing.T) {
	const token = api.SessionPrefix + "a-b"
	var servers []string
	for _, known := range []string{"other", token} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if known != token && r.Header.Get("Authorization") != "" {
				t.Error("the session was sent to another cluster")
			}
			proof := api.ProveSession(api.HashSession(known), r.Host, r.FormValue("nonce"))
			fmt.Fprintf(w, `{"proof": %q, "name": %q}`, proof.Proof, r.Header.Get("Authorization"))
		}))
		t.Cleanup(s.Close)
		servers = append(servers, s.URL)
	}
	for _, signedInAt := range []string{servers[1], "elsewhere"} {
		c, err := New(Options{Servers: servers, Token: token, SignedInAt: []string{signedInAt}})
		if err != nil {
			t.Fatal(err)
		}
		if got, err := c.Caller(t.Context()); got.Name != "Bearer "+token || c.ServerOfSession(t.Context(), token) != 1 {
			t.Errorf("signed in at %s: got %+v, %v", signedInAt, got, err)
		}
		c.Close()
	}
}

func TestGitHubTokenIsRequestedAgain(t *testing.T) {
	for status, want := range map[int]string{503: "a.b.c", 403: ""} {
		var failed atomic.Bool
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if !failed.Swap(true) {
				w.WriteHeader(status)
				return
			}
			fmt.Fprint(w, `{"value": "a.b.c"}`)
		}))
		t.Cleanup(s.Close)
		t.Setenv("ACTIONS_ID_TOKEN_REQUEST_URL", s.URL)
		t.Setenv("ACTIONS_ID_TOKEN_REQUEST_TOKEN", "secret")
		if got, err := gitHubToken(t.Context(), "prod"); got != want {
			t.Errorf("after %d: got %q, %v, want %q", status, got, err, want)
		}
	}
}

func TestStreamResumesWithARenewedToken(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Last-Event-Id") == "" {
			w.Header().Set("Content-Length", "1000") // an idle stream ends abruptly
		}
		fmt.Fprintf(w, "data: {\"id\": %q}\n\n", r.Header.Get("Last-Event-Id")+"/"+r.Header.Get("Authorization"))
	}))
	defer s.Close()
	renew := func(context.Context) (string, error) { return "new", nil }
	c, err := New(Options{Servers: []string{s.URL}, Token: "old", RenewToken: renew})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	var got string
	err = c.Stream(t.Context(), "", func(e api.Event) error {
		got, c.servers[0].tokens.renewed = e.ID, time.Time{}
		return nil
	})
	if want := "/Bearer old/Bearer new"; got != want || !errors.Is(err, io.EOF) {
		t.Errorf("got %q, %v, want %q and EOF", got, err, want)
	}
}
