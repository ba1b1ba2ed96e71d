//go:build linux

package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// roundsEnv sets the number of rounds in repeated tests. The default is 9, and CI uses 30.
const roundsEnv = "E2E_ROUNDS"

func rounds(t *testing.T) int {
	t.Helper()
	text := os.Getenv(roundsEnv)
	if text == "" {
		return 9
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 || n > 10000 {
		t.Fatalf("%s=%q: want 1 .. 10000", roundsEnv, text)
	}
	return n
}

// on is the state of an enabled location. The state of a disabled one is the reason of its
// override.
const on = ""

// toggleRequest is a request to disable or enable a location, with the period in which it may have taken
// effect.
type toggleRequest struct {
	location    string
	reason      string        // the constant on for a request to enable
	from, until time.Duration // since the history began
	unknown     bool          // its outcome is unknown
}

// explains reports whether the requests can be linearized so that a location ends in a state. One
// of them must ask for that state, and no confirmed request may have begun after it ended.
func explains(orders []toggleRequest, location, state string) bool {
	var lastBegan time.Duration
	for _, o := range orders {
		if o.location == location && !o.unknown {
			lastBegan = max(lastBegan, o.from)
		}
	}
	return slices.ContainsFunc(orders, func(o toggleRequest) bool {
		return o.location == location && o.reason == state && o.until >= lastBegan
	})
}

// history records the requests of several clients.
type history struct {
	c     *harness.Cluster
	begin time.Time

	mu    sync.Mutex
	ops   []toggleRequest
	open  []int // indexes of the ops that may still take effect
	given int
	sent  int
	fails map[string]int
}

func (h *history) now() time.Duration { return time.Since(h.begin) }

// send sends a request to a random region and records the outcome.
func (h *history) send(t *testing.T) {
	h.mu.Lock()
	h.given++
	in := toggleRequest{location: h.c.Regions[rand.IntN(2)].ID}
	if rand.IntN(2) == 0 {
		in.reason = fmt.Sprintf("order %d", h.given)
	}
	h.mu.Unlock()
	r := h.c.Regions[rand.IntN(len(h.c.Regions))]
	in.from = h.now()
	status, change, err := patchLocation(t, r, in)
	in.until = h.now()
	h.record(in, status, change, err)
}

// patchLocation sends a request without retries.
func patchLocation(t *testing.T, r *harness.Region, in toggleRequest) (status int, change api.Change, err error) {
	body := fmt.Sprintf(`{"disableGateway": %t, "reason": %q, "bypass": ["degraded", "relay"]}`, in.reason != on, cmp.Or(in.reason, "enable"))
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPatch, "http://localhost/v1/locations/"+in.location+"?timeout=5s", strings.NewReader(body))
	if err != nil {
		return 0, change, err
	}
	req.Header.Set("Content-Type", "application/json")
	transport := &http.Transport{
		DisableKeepAlives: true, ResponseHeaderTimeout: 10 * time.Second,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			var d net.Dialer
			return d.DialContext(ctx, "unix", r.Path("admin.sock"))
		},
	}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return 0, change, err
	}
	defer func() { _ = resp.Body.Close() }() // the body was only read
	return resp.StatusCode, change, json.NewDecoder(resp.Body).Decode(&change)
}

// record stores the outcome of a request. A refused request had no effect, and one without a
// response may have had. An incomplete one may take effect at any time until the regions converge.
func (h *history) record(op toggleRequest, status int, change api.Change, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	var dial *net.OpError
	switch {
	case errors.As(err, &dial) && dial.Op == "dial":
		h.fails["not sent"]++
		return
	case err != nil, status >= 500:
		op.unknown = true
		h.open = append(h.open, len(h.ops))
		h.fails["unknown"]++
	case status >= 400:
		h.fails[fmt.Sprintf("refused with %d", status)]++
		return
	case change.Noop: // nothing was written, and the region's state may be stale
		h.sent++
		return
	default:
		if len(change.Applied) < len(h.c.Regions) {
			h.open = append(h.open, len(h.ops))
		}
	}
	h.sent++
	h.ops = append(h.ops, op)
}

// quiet waits until the regions converge, and checks that the requests explain the result. That
// result is the next round's initial state.
func (h *history) quiet(t *testing.T) {
	t.Helper()
	hosttest.Eventually(t, harness.StartTime, "all regions holding the same", func() (bool, string) {
		seen := make([]string, len(h.c.Regions))
		for i, r := range h.c.Regions {
			seen[i] = layers(t, r)
		}
		return !slices.ContainsFunc(seen, func(s string) bool { return s != seen[0] || s == "" }), strings.Join(seen, "\n")
	})
	for _, i := range h.open {
		h.ops[i].until = h.now()
	}
	h.open = nil
	var held []toggleRequest
	for _, of := range h.c.Regions[:2] {
		state := locationState(t, of, of.ID)
		if !explains(h.ops, of.ID, state) {
			t.Fatalf("%s: got state %q, which no sequence of these orders leaves: %+v", of.ID, state, h.ops)
		}
		for _, r := range h.c.Regions {
			if got := locationState(t, r, of.ID); got != state {
				t.Fatalf("%s: got state %q at %s, want %q as at %s", of.ID, got, r.Name, state, of.Name)
			}
		}
		held = append(held, toggleRequest{location: of.ID, reason: state})
	}
	h.ops = held
}

// layers describes a region's overrides of all locations.
func layers(t *testing.T, r *harness.Region) string {
	all, err := r.API.Locations(t.Context())
	if err != nil {
		return ""
	}
	out := ""
	for _, l := range all.Locations {
		out += fmt.Sprintf("%s %t", l.ID, l.DisableGateway)
		for _, s := range l.Settings {
			for _, layer := range s.Layers {
				out += fmt.Sprintf(" %s=%s", layer.ID, layer.Value)
			}
		}
		out += "; "
	}
	return out
}

// locationState returns a location's state at a region, in the form that explains uses.
func locationState(t *testing.T, r *harness.Region, location string) string {
	t.Helper()
	l, err := r.API.Location(t.Context(), location)
	if err != nil {
		t.Fatal(err)
	}
	if !l.DisableGateway {
		return on
	}
	return l.Settings[0].Intent.Reason
}

// TestToggleHistory kills and restarts each region while three clients toggle locations. The final
// state must match a linearization of all accepted requests.
func TestToggleHistory(t *testing.T) {
	harness.Parallel(t)
	c := harness.StartCluster(t, harness.ClusterOptions{})
	h := &history{c: c, begin: time.Now(), fails: map[string]int{}}
	h.ops = []toggleRequest{{location: c.Regions[0].ID, reason: on}, {location: c.Regions[1].ID, reason: on}}
	h.quiet(t)
	for i := range rounds(t) {
		h.round(t, c.Regions[i%len(c.Regions)])
	}
	t.Logf("%d rounds, %d orders; of unknown outcome or not carried out: %v", rounds(t), h.sent, h.fails)
}

// round kills and restarts a region during requests.
func (h *history) round(t *testing.T, victim *harness.Region) {
	t.Helper()
	stop := make(chan struct{})
	var workers sync.WaitGroup
	for range 3 {
		workers.Go(func() {
			for {
				select {
				case <-stop:
					return
				default:
					h.send(t)
				}
			}
		})
	}
	h.after(t, 15+rand.IntN(20))
	victim.Kill()
	h.after(t, 15)
	victim.Start(t)
	victim.Ready(t)
	h.after(t, 10)
	close(stop)
	workers.Wait()
	h.quiet(t)
}

// after waits until the given number of further requests have been executed.
func (h *history) after(t *testing.T, more int) {
	t.Helper()
	h.mu.Lock()
	want := h.sent + more
	h.mu.Unlock()
	hosttest.Eventually(t, 3*harness.StartTime, "orders", func() (bool, string) {
		h.mu.Lock()
		defer h.mu.Unlock()
		return h.sent >= want, fmt.Sprint(h.sent)
	})
}

// TestExplains checks that the model accepts possible histories and rejects impossible ones.
func TestExplains(t *testing.T) {
	for _, c := range []struct {
		name   string
		orders []toggleRequest
		state  string
		want   bool
	}{
		{"the last one holds", []toggleRequest{{"x", "a", 0, 1, false}, {"x", on, 2, 3, false}}, on, true},
		{"an accepted one is lost", []toggleRequest{{"x", on, 0, 1, false}, {"x", "a", 2, 3, false}}, on, false},
		{"either of two at once", []toggleRequest{{"x", "a", 0, 5, false}, {"x", "b", 1, 4, false}}, "a", true},
		{"an unknown one happened", []toggleRequest{{"x", on, 0, 1, false}, {"x", "a", 2, 9, true}}, "a", true},
		{"an unknown one did not", []toggleRequest{{"x", on, 0, 1, false}, {"x", "a", 2, 9, true}}, on, true},
		{"one comes back", []toggleRequest{{"x", "a", 0, 1, false}, {"x", on, 2, 3, false}}, "a", false},
		{"that of another location", []toggleRequest{{"x", on, 0, 1, false}, {"y", "a", 2, 3, false}}, "a", false},
	} {
		if got := explains(c.orders, "x", c.state); got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
}
