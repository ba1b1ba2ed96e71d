package certificates

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"meridian/configs"
)

// fakeAuthority serves a directory and nonces, and passes other requests to handle. It
// returns a client with an account, and an order that is ready to be finalized.
func fakeAuthority(t *testing.T, handle http.HandlerFunc) (a *authority, o acme.Order, key string) {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Replay-Nonce", "nonce")
		switch r.URL.Path {
		case "/directory":
			respond(w, http.StatusOK, "application/json", fmt.Sprintf(`{"newNonce": "http://%s/nonce", "newOrder": "http://%[1]s/new"}`, r.Host))
		case "/nonce":
		default:
			handle(w, r)
		}
	}))
	t.Cleanup(server.Close)
	key, err := newKey("P256")
	if err != nil {
		t.Fatal(err)
	}
	a = newAuthority(&configs.Certificates{Directory: server.URL + "/directory"}, &Options{Allowed: func(netip.Addr) error { return nil }})
	t.Cleanup(a.http.CloseIdleConnections)
	a.PollInterval, a.account.Location = time.Millisecond, server.URL+"/account"
	if a.account.PrivateKey, err = parseKey(key); err != nil {
		t.Fatal(err)
	}
	return a, acme.Order{Status: acme.StatusReady, Location: server.URL + "/order", Finalize: server.URL + "/finalize"}, key
}

func respond(w http.ResponseWriter, status int, contentType, body string) {
	w.Header().Set("Content-Type", contentType)
	w.WriteHeader(status)
	fmt.Fprint(w, body)
}

const problemType = "application/problem+json"

// TestRejected: only a definite refusal by the authority makes us give up an order.
func TestRejected(t *testing.T) {
	for name, c := range map[string]struct {
		status            int
		contentType, body string
		truncated, want   bool
	}{
		"error page of a proxy": {status: 502, contentType: "text/html", body: "<h1>Bad Gateway</h1>"},
		"empty problem":         {status: 503, contentType: problemType},
		"server problem":        {status: 500, contentType: problemType, body: `{"type": "urn:ietf:params:acme:error:serverInternal"}`},
		"plain rate limit":      {status: 429, contentType: "text/plain"},
		"rate limit":            {status: 403, contentType: problemType, body: `{"type": "urn:ietf:params:acme:error:rateLimited"}`},
		"maintenance page":      {status: 200, contentType: "text/html", body: "<h1>Back soon</h1>"},
		"truncated":             {status: 200, contentType: "application/json", body: "{", truncated: true},
		"unauthorized":          {status: 403, contentType: problemType, body: `{"type": "urn:ietf:params:acme:error:unauthorized"}`, want: true},
		"plain not found":       {status: 404, contentType: "text/plain", want: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, o, _ := fakeAuthority(t, func(w http.ResponseWriter, _ *http.Request) {
				if c.truncated {
					w.Header().Set("Content-Length", "100")
				}
				respond(w, c.status, c.contentType, c.body)
			})
			if _, err := a.GetOrder(t.Context(), a.account, o); err == nil || a.rejected(err) != c.want {
				t.Errorf("got error %v, rejected %t, want an error and %t", err, a.rejected(err), c.want)
			}
		})
	}
}

// TestFinalizeResponseLost: if a proxy replaces the response to the signing request with
// a 502, the authority refuses the repeated request. The certificate is still obtained.
func TestFinalizeResponseLost(t *testing.T) {
	for _, refusal := range []string{acme.ProblemTypeOrderNotReady, acme.ProblemTypeMalformed} {
		var submissions, polls atomic.Int32
		a, o, key := fakeAuthority(t, func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.Path == "/finalize" && submissions.Add(1) == 1:
				respond(w, http.StatusBadGateway, "text/html", "Bad Gateway")
			case r.URL.Path == "/finalize":
				respond(w, http.StatusForbidden, problemType, fmt.Sprintf(`{"type": %q}`, refusal))
			case polls.Add(1) < 3:
				respond(w, http.StatusOK, "application/json", `{"status": "processing"}`)
			default:
				respond(w, http.StatusOK, "application/json", `{"status": "valid", "certificate": "issued"}`)
			}
		})
		if got, err := a.finalize(t.Context(), o, "a.test", key); err != nil || got.Certificate != "issued" {
			t.Errorf("%s: got %+v, %v, want the issued certificate", refusal, got, err)
		}
	}
}

func TestAuthorityIsGuarded(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("the refused address received a request") }))
	defer server.Close()
	refused := errors.New("not allowed")
	a := newAuthority(&configs.Certificates{Directory: server.URL}, &Options{Allowed: func(netip.Addr) error { return refused }})
	if _, err := a.GetDirectory(t.Context()); !errors.Is(err, refused) {
		t.Errorf("got %v, want %v", err, refused)
	}
}
