//go:build linux

package cluster

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"meridian/admin/api"
	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// timeline returns the lines of meridian events that contain one of the words.
func timeline(t *testing.T, r *harness.Region, flags string, words ...string) (lines []string) {
	t.Helper()
	for line := range strings.Lines(r.Command(t, append([]string{"events"}, strings.Fields(flags)...)...)) {
		if slices.ContainsFunc(words, func(w string) bool { return strings.Contains(line, w) }) {
			line, _, _ = strings.Cut(strings.TrimSpace(line), "  [")
			lines = append(lines, line)
		}
	}
	return lines
}

// awaitEvent waits until the timeline has an event with the text.
func awaitEvent(t *testing.T, r *harness.Region, flags, text string) {
	t.Helper()
	hosttest.Eventually(t, 2*harness.StartTime, fmt.Sprintf("%s listing %q", r.Name, text), func() (bool, string) {
		all := strings.Join(timeline(t, r, flags, ""), "\n")
		return strings.Contains(all, text), all
	})
}

// TestTimeline records an incident. Its events must stay the same after all nodes restart, a node is
// rebuilt, and the region that made the changes is lost.
func TestTimeline(t *testing.T) {
	harness.Parallel(t)
	var broken atomic.Bool
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if broken.Load() {
			w.WriteHeader(http.StatusTeapot)
		}
	}))
	t.Cleanup(app.Close)
	c := harness.StartCluster(t, harness.ClusterOptions{Allow: "127.0.0.0/8", Extra: fmt.Sprintf(`  - name: shop
    trafficRoutingMethod: Priority
    ttl: 17
    monitorConfig: {protocol: HTTP, port: %s, path: /, intervalInSeconds: 1, timeoutInSeconds: 1, toleratedNumberOfFailures: 2}
    endpoints: [{name: app, target: 127.0.0.1}]
backends:
  - {name: app, url: %q, probe: {path: /, interval: 1s}}
`, strings.TrimPrefix(app.URL, "http://127.0.0.1:"), app.URL)})
	one, two, three := c.Regions[0], c.Regions[1], c.Regions[2]
	broken.Store(true)
	hosttest.Write(t, one.Dir, "service.yaml", strings.Replace(c.Service(), "ttl: 17", "ttl: 18", 1))
	awaitEvent(t, two, "--profile shop", `changed profile "shop"`)
	one.Command(t, "freeze", "--for", "1s", "--reason", "INC-1")
	awaitEvent(t, two, "", "after the expiry of the override")
	awaitEvent(t, two, "--profile shop", "shop/app is down: status 418")
	awaitEvent(t, two, "--location "+one.ID, "backend app is down")
	one.Command(t, "drill", "start", three.ID, "--for", "1s", "--force", "--reason", "INC-2")
	awaitEvent(t, two, "--location "+three.ID, "drill_ended")
	one.MustSetDisabled(t, three.ID, true)
	one.Command(t, "location", "reset", three.ID, "--reason", "INC-3")
	awaitEvent(t, two, "", "after the override was cleared")
	one.AwaitApplied(t, one.MustSetDisabled(t, three.ID, true), 3)
	if got := timeline(t, two, "--profile contoso", "shop"); len(got) > 0 {
		t.Errorf("got %q, want no events of another profile", got)
	}
	ctx, cancel := context.WithTimeout(t.Context(), harness.StartTime)
	defer cancel()
	var streamed api.Event
	two.API.StreamMatching(ctx, "", api.EventQuery{Profile: "shop"}, func(e api.Event) error {
		if streamed = e; strings.HasPrefix(e.Subject, "target/") && e.Subject != "target/shop/app" || e.Kind == "target_down" {
			return io.EOF
		}
		return nil
	})
	if streamed.Subject != "target/shop/app" {
		t.Errorf("filtered stream: got %+v, want only the target of shop", streamed)
	}

	incident := func(r *harness.Region) []string {
		return timeline(t, r, "", "plan_published", "plan_changed", "switched", "drill_", "shop/app", "profile shop")
	}
	want := incident(one)
	if len(want) != 11 {
		t.Errorf("got:\n%s\nwant 2 plans, 5 overrides, 2 drill events, the target and its profile", strings.Join(want, "\n"))
	}
	unchanged := func(r *harness.Region, after string) {
		t.Helper()
		hosttest.Eventually(t, harness.StartTime, "the same timeline after "+after, func() (bool, string) {
			got := incident(r)
			return slices.Equal(got, want), strings.Join(slices.Concat(got, []string{"want:"}, want), "\n")
		})
	}
	for _, r := range c.Regions {
		r.Kill()
	}
	for _, r := range c.Regions {
		r.Start(t)
	}
	for _, r := range c.Regions {
		r.Ready(t)
		unchanged(r, "restarting all nodes")
	}
	two.Kill()
	if err := os.RemoveAll(two.Path("state")); err != nil {
		t.Fatal(err)
	}
	two.Start(t)
	two.Ready(t)
	harness.AwaitDisabled(t, harness.StartTime, three.ID, true, two)
	unchanged(two, "rebuilding a node")
	one.Kill()
	awaitEvent(t, two, "--location "+one.ID, one.Address.String()+" is down")
	unchanged(two, "losing a region")
	three.Signal(t, syscall.SIGTERM)
	awaitEvent(t, two, "", "node n3 is shutting down")
	three.Kill()
}
