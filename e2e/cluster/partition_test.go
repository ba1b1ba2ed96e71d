//go:build linux

package cluster

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// metricSum returns the sum of a metric's samples at a region.
func metricSum(t *testing.T, r *harness.Region, name string) float64 {
	t.Helper()
	text, err := r.API.Metrics(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	sum := 0.0
	for s := bufio.NewScanner(strings.NewReader(text)); s.Scan(); {
		f := strings.Fields(s.Text())
		if len(f) != 2 || f[0] != name && !strings.HasPrefix(f[0], name+"{") {
			continue
		}
		v, err := strconv.ParseFloat(f[1], 64)
		if err != nil {
			t.Fatalf("metric %q: %v", s.Text(), err)
		}
		sum += v
	}
	return sum
}

// watch asks every region's name server all the time until it is stopped.
type watch struct {
	quit    chan struct{}
	once    sync.Once
	done    sync.WaitGroup
	answers atomic.Int64
	mu      sync.Mutex
	bad     []string
}

// startWatch asks a question at all regions; ok says what a good answer is.
func startWatch(t *testing.T, regions []*harness.Region, line string, ok func(harness.Reply) bool) *watch {
	t.Helper()
	w := &watch{quit: make(chan struct{})}
	t.Cleanup(w.end)
	for _, r := range regions {
		w.done.Go(func() {
			tick := time.NewTicker(20 * time.Millisecond)
			defer tick.Stop()
			for {
				select {
				case <-w.quit:
					return
				case <-tick.C:
				}
				got, err := r.Ask(line)
				w.answers.Add(1)
				if err != nil || !ok(got) {
					w.mu.Lock()
					w.bad = append(w.bad, fmt.Sprintf("%s: %v %s", r.Name, err, got.Text))
					w.mu.Unlock()
				}
			}
		})
	}
	return w
}

// stop stops asking and fails the test if any answer was not good.
func (w *watch) stop(t *testing.T) {
	t.Helper()
	w.end()
	if len(w.bad) > 0 {
		t.Errorf("%d of %d answers were not good, the first: %s", len(w.bad), w.answers.Load(), w.bad[0])
	}
}

// end stops asking.
func (w *watch) end() {
	w.once.Do(func() { close(w.quit) })
	w.done.Wait()
}

func some(r harness.Reply) bool { return r.Status() == "NOERROR" && len(r.Answers()) > 0 }

// numbers returns the integers in an inclusive range.
func numbers(from, to int) []int {
	var out []int
	for i := from; i <= to; i++ {
		out = append(out, i)
	}
	return out
}

// TestSplit partitions five regions into two and three for 40 s. Both sides must answer queries and
// accept overrides, but only the primary's side accepts plans. The minority must report its
// isolation. After healing, all regions must agree and no override may be lost.
func TestSplit(t *testing.T) {
	harness.Parallel(t)
	n := harness.NewInternet(t)
	c := harness.StartCluster(t, harness.ClusterOptions{Regions: 5, Net: n, PlanSource: "api", TTL: 60})
	small, large := c.Regions[:2], c.Regions[2:]
	w := startWatch(t, c.Regions, "A contoso.gtm.test", some)
	n.Split(t, numbers(1, 2), numbers(3, 5))
	begin := time.Now()

	at, reached := map[string]api.Change{}, map[*harness.Region]int{small[1]: len(small), large[1]: len(large)}
	for r, location := range map[*harness.Region]string{small[1]: c.Regions[4].ID, large[1]: c.Regions[3].ID} {
		at[r.Name] = r.AwaitApplied(t, r.MustSetDisabled(t, location, true), reached[r])
	}
	if got := lacking(at["n2"]); !slices.Equal(got, []string{"n3", "n4", "n5"}) {
		t.Errorf("a switch at the smaller side: got %v missing, want the other side: %+v", got, at["n2"])
	}
	if got := lacking(at["n4"]); !slices.Equal(got, []string{"n1", "n2"}) {
		t.Errorf("a switch at the larger side: got %v missing, want the other side: %+v", got, at["n4"])
	}
	_, err := large[0].API.PutPlan(t.Context(), c.Proposed("# changed"), "", api.ChangeOptions{Reason: "test", Timeout: 5 * time.Second})
	if client.KindOf(err) != api.Unavailable || !strings.Contains(fmt.Sprint(err), "n1") || !strings.Contains(fmt.Sprint(err), "promote") {
		t.Errorf("a plan change without its writer: got %v, want %s, the writer named, and what to do", err, api.Unavailable)
	}
	for _, r := range small {
		hosttest.Eventually(t, 45*time.Second-time.Since(begin), r.Name+" answering as one that is cut off", r.CutOff)
	}
	for _, r := range large {
		if off, seen := r.CutOff(); off {
			t.Errorf("%s has a majority and answers as one that is cut off: %s", r.Name, seen)
		}
	}
	harness.Pause(t, 40*time.Second-time.Since(begin))

	n.Heal(t)
	healed := time.Now()
	want := map[string]bool{c.Regions[4].ID: true, c.Regions[3].ID: true}
	awaitAgreement(t, c, 30*time.Second, want)
	settledBut(t, c, want)
	t.Logf("all regions hold the same %v after healing", time.Since(healed).Round(time.Millisecond))
	hosttest.Eventually(t, harness.StartTime, "the smaller side not being cut off any more", func() (bool, string) {
		off, seen := small[0].CutOff()
		return !off, seen
	})
	w.stop(t)
	if _, err := large[0].API.PutPlan(t.Context(), c.Proposed("# changed"), "", api.ChangeOptions{Reason: "test", Timeout: 5 * time.Second}); err != nil {
		t.Errorf("a plan change after healing: %v", err)
	}
}

// lacking names the regions that a change has not reached.
func lacking(c api.Change) []string {
	var out []string
	for _, m := range c.Missing {
		out = append(out, m.Name)
	}
	return out
}

// awaitAgreement waits until all regions have the same overrides, and exactly the given locations are
// disabled.
func awaitAgreement(t *testing.T, c *harness.Cluster, within time.Duration, off map[string]bool) time.Duration {
	t.Helper()
	return hosttest.Eventually(t, within, "all regions holding the same", func() (bool, string) {
		seen := make([]string, len(c.Regions))
		for i, r := range c.Regions {
			seen[i] = layers(t, r)
		}
		same := !slices.ContainsFunc(seen, func(s string) bool { return s != seen[0] || s == "" })
		for _, r := range c.Regions {
			same = same && strings.Contains(seen[0], fmt.Sprintf("%s %t", r.ID, off[r.ID]))
		}
		return same, strings.Join(seen, "\n")
	})
}

// settledBut waits until all regions see each other and resolve the names of the enabled locations.
func settledBut(t *testing.T, c *harness.Cluster, off map[string]bool) {
	t.Helper()
	for _, r := range c.Regions {
		hosttest.Eventually(t, 30*time.Second, r.Name+" having settled", func() (bool, string) {
			for _, other := range c.Regions {
				if got, err := r.Regional(other.ID); err != nil || (got == other.Address) == off[other.ID] {
					return false, fmt.Sprintf("%s answers %v, %v for %s", r.Name, got, err, other.ID)
				}
			}
			alive, seen := members(t, r)
			return alive == len(c.Regions), seen
		})
	}
}

// members counts the members that a region considers alive.
func members(t *testing.T, r *harness.Region) (alive int, seen string) {
	cl, err := r.API.Cluster(t.Context())
	if err != nil {
		return 0, err.Error()
	}
	for _, m := range cl.Members {
		seen += m.Name + " " + m.State + " " + m.UDP + "; "
		if m.State == "alive" {
			alive++
		}
	}
	return alive, seen
}

// TestConflict sets conflicting overrides in a partition, which together would disable all
// locations. After healing, a disable must win, all regions must agree, and a location must remain
// enabled.
func TestConflict(t *testing.T) {
	harness.Parallel(t)
	n := harness.NewInternet(t)
	c := harness.StartCluster(t, harness.ClusterOptions{Net: n})
	one, two, three := c.Regions[0], c.Regions[1], c.Regions[2]
	one.MustSetDisabled(t, three.ID, true)
	harness.AwaitDisabled(t, harness.ConvergeTime, three.ID, true, c.Regions...)
	n.Split(t, numbers(1, 1), numbers(2, 3))
	one.MustSetDisabled(t, three.ID, false) // here it is on …
	two.MustSetDisabled(t, three.ID, false)
	two.MustSetDisabled(t, three.ID, true) // … and there off
	one.MustSetDisabled(t, two.ID, true)   // one and three are left here
	two.MustSetDisabled(t, one.ID, true)   // and only two there
	n.Heal(t)

	seen := ""
	took := hosttest.Eventually(t, 30*time.Second, "all regions holding the same", func() (bool, string) {
		seen = layers(t, one)
		return seen != "" && seen == layers(t, two) && seen == layers(t, three), seen + "\n" + layers(t, two) + "\n" + layers(t, three)
	})
	t.Logf("all regions hold the same %v after healing: %s", took.Round(time.Millisecond), seen)
	if !strings.Contains(seen, three.ID+" true") {
		t.Errorf("got %s, want %s off: off wins", seen, three.ID)
	}
	if !strings.Contains(seen, " false") {
		t.Errorf("got %s, want one location on", seen)
	}
	for _, r := range c.Regions {
		if e := r.Event(t, "intent_conflict"); e.Subject != "location/"+three.ID {
			t.Errorf("%s: got conflict event %+v, want one about %s", r.Name, e, three.ID)
		}
		if e := r.Event(t, "intent_held"); !strings.Contains(e.Text, "is on hold") {
			t.Errorf("%s: got %+v, want the switch that is held named", r.Name, e)
		}
		if got, err := r.Ask("A contoso.gtm.test"); err != nil || !some(got) {
			t.Errorf("%s: got %v %s, want an answer", r.Name, err, got.Text)
		}
	}
}

// TestTwoLocations cuts two regions apart, and kills each in turn: the one that
// is left serves alone.
func TestTwoLocations(t *testing.T) {
	harness.Parallel(t)
	n := harness.NewInternet(t)
	references := startReference(t, n)
	c := harness.StartCluster(t, harness.ClusterOptions{Regions: 2, Net: n, References: references, TTL: 60})
	near := []string{"A contoso.gtm.test +subnet=8.8.8.0/24", "A contoso.gtm.test +subnet=141.20.1.0/24"} // clients of one and of the other
	for i, dead := range c.Regions {
		left := c.Regions[1-i]
		w := startWatch(t, []*harness.Region{left}, "A contoso.gtm.test", some)
		dead.Kill()
		took := hosttest.Eventually(t, 2*harness.StartTime, left.Name+" answering itself alone", func() (bool, string) {
			got, err := left.Ask(near[i])
			return err == nil && slices.Equal(got.Answers(), []string{left.Address.String()}), got.Text + doubts(t, left)
		})
		if status := gatewayStatus(t, left); status != http.StatusOK {
			t.Errorf("%s: the gateway answers %d, want 200", left.Name, status)
		}
		left.MustSetDisabled(t, dead.ID, true)
		left.MustSetDisabled(t, dead.ID, false)
		w.stop(t)
		t.Logf("%s is left alone and answers only itself after %v", left.Name, took.Round(time.Millisecond))
		dead.Start(t)
		dead.Ready(t)
		c.Settled(t, c.Regions...)
	}
	n.Split(t, []int{1}, []int{2})
	for _, r := range c.Regions {
		took := hosttest.Eventually(t, 45*time.Second, r.Name+" answering as one that is cut off", r.CutOff)
		cl, err := r.API.Cluster(t.Context())
		if err != nil || !cl.Isolated {
			t.Errorf("%s: got %v, isolated %t, want isolated", r.Name, err, cl.Isolated)
		}
		t.Logf("%s answers as one that is cut off after %v", r.Name, took.Round(time.Millisecond))
	}
}

// doubts describes whether a region's prober trusts its own results.
func doubts(t *testing.T, r *harness.Region) string {
	t.Helper()
	h, err := r.API.Health(t.Context(), client.HealthFilter{})
	if err != nil {
		return err.Error()
	}
	out := fmt.Sprintf("awareness %v, prober %+v", metricSum(t, r, "meridian_cluster_awareness"), h.Prober)
	for _, target := range h.Targets {
		out += fmt.Sprintf("\n%s %s %s, probed %+v, votes %+v", target.ID, target.Verdict, target.Reason, target.LastProbe, target.Votes)
	}
	return out
}

// gatewayStatus sends a request to a region's gateway from the region's namespace.
func gatewayStatus(t *testing.T, r *harness.Region) (status int) {
	t.Helper()
	h := &http.Transport{DisableKeepAlives: true}
	r.NS.Inside(t, func() {
		// The dial has to happen on this thread: it is the one in the namespace.
		conn, err := dialHere(r)
		if err != nil {
			t.Error(err)
			return
		}
		h.DialContext = once(conn)
	})
	if h.DialContext == nil {
		return 0
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, r.URL(), http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	req.Host = "contoso.gtm.test"
	resp, err := h.RoundTrip(req)
	if err != nil {
		t.Errorf("%s: %v", r.Name, err)
		return 0
	}
	_ = resp.Body.Close() // the body was only read
	return resp.StatusCode
}
