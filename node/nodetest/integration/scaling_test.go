package integration

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/internal/autoscale/driver"
	"meridian/internal/testing/longtest"
	"meridian/node"
)

// fleet holds the units of a location, which the test's drivers change.
type fleet struct {
	mu    sync.Mutex
	units int
	runs  []string // executed requests, as NODE FROM>TO BY
	fails int      // number of requests that fail before one succeeds
	blind bool     // the driver cannot count the units
	hangs int      // unit count at which a request is partly executed and then hangs
}

// driverOf makes the driver of a node that changes a fleet.
func (f *fleet) driverOf(name string) func(*node.Options) {
	return func(o *node.Options) {
		o.Test.OpenDriver = func(*driver.Options, *slog.Logger) (driver.Driver, error) {
			return fleetDriver{f, name}, nil
		}
	}
}

func (f *fleet) set(units, fails int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.units, f.fails = units, fails
}

// since returns the executed requests after the first n.
func (f *fleet) since(n int) []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.runs[n:])
}

type fleetDriver struct {
	*fleet
	node string
}

func (d fleetDriver) Units(context.Context) (int, bool, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.blind {
		return 0, false, nil
	}
	return d.units, true, nil
}

func (d fleetDriver) Scale(ctx context.Context, o driver.Request) (string, error) {
	d.mu.Lock()
	if o.To == d.hangs {
		d.runs = append(d.runs, fmt.Sprintf("%s hangs at %d", d.node, o.To))
		d.mu.Unlock()
		<-ctx.Done()
		return "", context.Cause(ctx)
	}
	defer d.mu.Unlock()
	if d.fails > 0 {
		d.fails--
		return "", errors.New("quota exceeded")
	}
	d.units = o.To
	d.runs = append(d.runs, fmt.Sprintf("%s %d>%d %s", d.node, o.From, o.To, o.By))
	return "scaled", nil
}

func (fleetDriver) Shutdown(context.Context) error { return nil }

// scaledPlaces is a plan with two locations that have at least two units, and at
// most four.
const scaledPlaces = head + `
locations:
  - {name: West US 2, primary: true, sku: {capacity: 2}, gateways: [{name: w1, addresses: [192.0.2.10]}]}
  - {name: West Europe, gateways: [{name: e1, addresses: [192.0.2.20]}]}
  - {name: Japan East, gateways: [{name: j1, addresses: [192.0.2.30]}]}
profiles:
  - {name: contoso, trafficRoutingMethod: Performance, ttl: 1}
safety: {minEnabledLocations: 1}
autoscale:
  - name: gateways
    locations: [West Europe, Japan East]
    profiles: [{name: default, capacity: {minimum: 2, maximum: 4}}]
  - name: paused
    enabled: false
    locations: [West US 2]
    profiles: [{name: default, capacity: {maximum: 4}}]
`

// scaledRegions are four nodes: two in West Europe, which both have a driver, one
// with a driver in Japan East, and one without in West US 2.
func scaledRegions(europe, japan *fleet) []*member {
	lines := []string{"scaling: {command: {run: [/bin/true]}}"}
	return []*member{
		{name: "us-1", location: "westus2", display: "West US 2", roles: "dns"},
		{name: "eu-1", location: "westeurope", display: "West Europe", roles: "dns", lines: lines, edit: europe.driverOf("eu-1")},
		{name: "jp-1", location: "japaneast", display: "Japan East", roles: "dns", lines: lines, edit: japan.driverOf("jp-1")},
		{name: "eu-2", location: "westeurope", display: "West Europe", roles: "dns", lines: lines, edit: europe.driverOf("eu-2")},
	}
}

// units returns the node's view of a location's scaling state.
func (r *member) units(t *testing.T, location string) api.Autoscale {
	t.Helper()
	return must[[]api.Autoscale](t)(r.Decide.Scaling.Autoscale(t.Context(), location))[0]
}

// TestScaling changes the number of units in a cluster of four.
func TestScaling(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	europe, japan := &fleet{units: 1}, &fleet{units: 6}
	c := startRegions(t, scaledPlaces, scaledRegions(europe, japan))
	us := c.list[0]

	// Each location is corrected to its limits, by one of its own nodes, once.
	for location, want := range map[string]struct {
		units int
		run   string
		*fleet
	}{
		"westeurope": {2, "eu-1 1>2 autoscale", europe}, "japaneast": {4, "jp-1 6>4 autoscale", japan},
	} {
		wait(t, location+" has its units", func() bool {
			is := us.units(t, location)
			return is.Units == want.units && is.Wanted == want.units
		})
		if got := want.since(0); !slices.Equal(got, []string{want.run}) {
			t.Errorf("%s: got %q, want %q", location, got, want.run)
		}
	}

	for _, test := range []struct {
		name string
		run  func(*testing.T, *regionSet, *fleet)
	}{
		{"by hand", testScaleByHand},
		{"refused", testScaleRefused},
		{"paused", testScalePaused},
		{"failing", testScaleFailing},
		{"hanging", testScaleHanging},
		{"uncounted", testScaleUncounted},
		{"disabled", testScaleDisabled},
		{"restart", testScaleRestart},
		{"reset", testScaleReset},
	} {
		t.Run(test.name, func(t *testing.T) { test.run(t, c, europe) })
	}
}

// scale requests a number of units at the node.
func (r *member) scale(t *testing.T, location string, units int) api.Change {
	t.Helper()
	return must[api.Change](t)(r.Decide.Scaling.OrderUnits(t.Context(), location, units, operatorTerms()))
}

// testScaleByHand checks that a manual request is executed, and then corrected only if it is
// outside the limits.
func testScaleByHand(t *testing.T, c *regionSet, f *fleet) {
	us, before := c.list[0], len(f.since(0))
	out := us.scale(t, "westeurope", 3)
	if !out.Reached || !slices.Contains(out.Notes, "executed by eu-1") {
		t.Errorf("got %+v, want it executed by eu-1", out)
	}
	if again := us.scale(t, "westeurope", 3); !again.Noop {
		t.Errorf("once more: got %+v, want that nothing had to change", again)
	}
	us.scale(t, "westeurope", 9)
	wait(t, "the limit", func() bool { return us.units(t, "westeurope").Units == 4 })
	want := []string{"eu-1 2>3 alice", "eu-1 3>9 alice", "eu-1 9>4 autoscale"}
	if got := f.since(before); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	is := us.units(t, "westeurope")
	if len(is.History) != 4 || is.History[0].By != "autoscale" || is.History[1].By != "alice" || is.History[1].Reason != "test" {
		t.Errorf("history: got %+v, want four changes, those by alice with their reason", is.History)
	}
	if e := is.Evaluation; e == nil || e.Minimum != 2 || e.Maximum != 4 || e.Profile != "default" || is.Node != "eu-1" || is.Driver != "command" {
		t.Errorf("got %+v with evaluation %+v, want the limits and who acts", is, e)
	}
}

// testScaleRefused checks that scaling is refused for a location without a driver.
func testScaleRefused(t *testing.T, c *regionSet, _ *fleet) {
	_, err := c.list[1].Decide.Scaling.OrderUnits(t.Context(), "westus2", 3, operatorTerms())
	wantRefusal(t, "without a driver", err, api.Conflict, "scaling section")
	_, err = c.list[1].Decide.Scaling.OrderUnits(t.Context(), "nowhere", 3, operatorTerms())
	wantRefusal(t, "unknown", err, api.NotFound, "nowhere")
}

// testScalePaused checks that a disabled autoscale setting does not suppress the problem of a
// location with too few nodes.
func testScalePaused(t *testing.T, c *regionSet, _ *fleet) {
	wait(t, "the alarm", func() bool {
		s := must[api.Status](t)(c.list[0].API.Views.Status(t.Context()))
		return slices.ContainsFunc(s.Problems, func(p api.Problem) bool { return p.Code == "capacity" && p.Subject == "location/westus2" })
	})
}

// testScaleFailing checks that a failed request is retried until it succeeds, and that every node
// shows the error.
func testScaleFailing(t *testing.T, c *regionSet, f *fleet) {
	wait(t, "the present units at the node that orders", func() bool {
		is := c.list[2].units(t, "westeurope")
		return is.Units == 4 && is.Wanted == 4
	})
	f.set(4, 100)
	out := c.list[2].scale(t, "westeurope", 2)
	if text := strings.Join(out.Notes, " "); !strings.Contains(text, "eu-1 failed to execute the request and will retry: quota exceeded") {
		t.Errorf("got notes %q, want the error", text)
	}
	wait(t, "the event of the failure", func() bool { return hasEvent(c.list[0].Node, "scaling_failed", "quota exceeded") })
	f.set(4, 0)
	wait(t, "a later attempt", func() bool { return c.list[0].units(t, "westeurope").Units == 2 })
	wait(t, "the event of the change", func() bool {
		return hasEvent(c.list[0].Node, "location_scaled", "westeurope was scaled to 2 units (from 4) by alice")
	})
}

// testScaleHanging checks that a newer request cancels a hung action and is executed immediately,
// even if it restores the previous count.
func testScaleHanging(t *testing.T, c *regionSet, f *fleet) {
	f.mu.Lock()
	f.hangs = 3
	f.mu.Unlock()
	before, terms := len(f.since(0)), operatorTerms()
	terms.Wait = api.WaitNone
	must[api.Change](t)(c.list[0].Decide.Scaling.OrderUnits(t.Context(), "westeurope", 3, terms))
	wait(t, "an action that hangs", func() bool { return len(f.since(before)) > 0 })
	wait(t, "its order at the node that replaces it", func() bool { return c.list[2].units(t, "westeurope").Wanted == 3 })
	if out := c.list[2].scale(t, "westeurope", 2); !slices.Contains(out.Notes, "executed by eu-1") {
		t.Errorf("got %+v, want it executed by eu-1", out)
	}
	if got, want := f.since(before), []string{"eu-1 hangs at 3", "eu-1 2>2 alice"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	is := c.list[0].units(t, "westeurope")
	if h := is.History; is.Attempts > 0 || h[0].Replaced || h[0].To != 2 || !h[1].Replaced || h[1].To != 3 || h[2].Replaced {
		t.Errorf("got %+v, want no failure, and the order for 3 replaced", is)
	}
	f.mu.Lock()
	f.hangs = 0
	f.mu.Unlock()
}

// testScaleUncounted checks that the recently requested count is assumed if the driver cannot
// count, even before gateways register.
func testScaleUncounted(t *testing.T, c *regionSet, f *fleet) {
	blind := func(is bool) {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.blind = is
	}
	blind(true)
	defer blind(false)
	before, asked := len(f.since(0)), time.Now()
	c.list[0].scale(t, "westeurope", 3)
	wait(t, "an evaluation after the order", func() bool {
		is := c.list[0].units(t, "westeurope")
		return is.Units == 3 && is.Evaluation != nil && is.Evaluation.At.After(asked)
	})
	if got := f.since(before); len(got) != 1 {
		t.Errorf("got %q, want one run", got)
	}
}

// testScaleDisabled: a disabled location keeps its units, whatever the rules say,
// until it is enabled again.
func testScaleDisabled(t *testing.T, c *regionSet, f *fleet) {
	us := c.list[0]
	us.mustSetDisabled(t, "westeurope", true)
	f.set(1, 0)
	wait(t, "an evaluation while it is disabled", func() bool {
		is := us.units(t, "westeurope")
		return is.Units == 1 && is.Evaluation != nil && strings.Contains(is.Evaluation.Waits, "disabled")
	})
	if is := us.units(t, "westeurope"); is.Wanted != 1 {
		t.Errorf("disabled: got %+v, want no order", is)
	}
	us.scale(t, "westeurope", 3) // manual scaling is still allowed
	us.mustSetDisabled(t, "westeurope", false)
	if got := us.units(t, "westeurope").Units; got != 3 {
		t.Errorf("by hand: got %d units, want 3", got)
	}
}

// testScaleRestart checks that a restart of all nodes keeps the history and repeats no action.
func testScaleRestart(t *testing.T, c *regionSet, f *fleet) {
	before := len(f.since(0))
	want := c.list[0].units(t, "westeurope")
	c.down(t, c.list...)
	f.set(2, 0) // somebody changes it by other means
	for _, r := range c.list {
		c.up(t, r)
	}
	us := c.list[0]
	// The acting node can change while nodes rejoin, and its first report has no unit count.
	var is api.Autoscale
	wait(t, "an evaluation after the restart", func() bool {
		is = us.units(t, "westeurope")
		return is.Evaluation != nil && is.Units == 2
	})
	if len(is.History) != len(want.History) || is.Wanted != 2 {
		t.Errorf("got %+v, want the history of %+v and no order", is, want)
	}
	if got := f.since(before); len(got) > 0 {
		t.Errorf("carried out again: %q", got)
	}
}

// testScaleReset checks that a request is not executed once it is reset, as when its location is
// removed.
func testScaleReset(t *testing.T, c *regionSet, f *fleet) {
	us, before := c.list[0], len(f.since(0))
	reset := intent.Command{Object: "location/westeurope", Property: intent.Units, Reset: true, By: "alice", Reason: "test"}
	must[api.Change](t)(us.Declare.Overrides.Execute(t.Context(), []intent.Command{reset}, operatorTerms()))
	if is := us.units(t, "westeurope"); is.Wanted != is.Units || len(is.History) > 0 {
		t.Errorf("got %+v, want neither order nor history", is)
	}
	if got := f.since(before); len(got) > 0 {
		t.Errorf("carried out: %q", got)
	}
}

// TestScalingByQuery scales a single node by a Prometheus query. The change is audited and sent to
// the webhook once. Rules pause during a freeze, and status reports a failing server.
func TestScalingByQuery(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	var broken atomic.Bool
	metrics := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		end := must[time.Time](t)(time.Parse(time.RFC3339Nano, r.URL.Query().Get("end")))
		if broken.Load() {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		fmt.Fprintf(w, `{"status":"success","data":{"resultType":"matrix","result":[{"metric":{},"values":[[%d,"50"]]}]}}`, end.Unix())
	}))
	defer metrics.Close()
	sent := make(chan string, 10)
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		sent <- string(body)
	}))
	defer hook.Close()

	f := &fleet{units: 1}
	n := newNodeDir(t, head+fmt.Sprintf(`
locations: [{name: West US 2, primary: true}]
autoscale:
  - name: orders
    profiles:
      - name: default
        capacity: {minimum: 1, maximum: 4}
        rules:
          - metricTrigger: {prometheus: {url: %q, query: orders}, timeGrain: 5s, timeWindow: 5s, operator: GreaterThan, threshold: 40}
            scaleAction: {direction: Increase, cooldown: 1h}
    notifications: [{webhooks: [{serviceUri: %q, properties: {team: edge}}]}]
`, metrics.URL, hook.URL)).start(t, func(o *node.Options) {
		o.Config.Scaling = &driver.Options{Command: &driver.Command{Run: []string{"/bin/true"}}}
		f.driverOf("a-1")(o)
	})
	us := &member{Node: n}
	wait(t, "the rule", func() bool { return us.units(t, "westus2").Units == 2 })
	if text := <-sent; !strings.Contains(text, `"newCapacity":"2"`) || !strings.Contains(text, `"team":"edge"`) {
		t.Errorf("webhook: got %s, want the new number and the properties", text)
	}
	is := us.units(t, "westus2")
	if is.CooldownUntil == nil || time.Until(*is.CooldownUntil) < 50*time.Minute || !strings.Contains(is.Why, "is 50") {
		t.Errorf("got %+v, want a cooldown of an hour and the value", is)
	}
	trial := operatorTerms()
	trial.DryRun = true
	if out := must[api.Change](t)(n.Decide.Scaling.OrderUnits(t.Context(), "westus2", 3, trial)); !strings.Contains(strings.Join(out.Notes, " "), "from 3 to 4 units: orders") {
		t.Errorf("an order while a rule holds: got notes %q, want what the rule will do", out.Notes)
	}
	var log api.Audit
	get(t, n, http.MethodGet, "/v1/audit", &log)
	if !slices.ContainsFunc(log.Entries, func(e api.AuditEntry) bool { return e.Principal == "autoscale" && e.Set == "units=2" }) {
		t.Errorf("audit: got %+v, want the order of the rules", log.Entries)
	}

	frozen := api.Switch{Object: "service", Property: "frozen", Text: "true", For: time.Hour}
	must[api.Change](t)(n.Declare.Overrides.Switch(t.Context(), []api.Switch{frozen}, operatorTerms()))
	f.set(9, 0)
	wait(t, "an evaluation during the freeze", func() bool {
		is := us.units(t, "westus2")
		return is.Units == 9 && is.Evaluation != nil && strings.Contains(is.Evaluation.Waits, "freeze")
	})
	must[api.Change](t)(n.Declare.Overrides.Switch(t.Context(), []api.Switch{{Object: "service", Property: "frozen", Reset: true}}, operatorTerms()))
	wait(t, "the limit after it", func() bool { return us.units(t, "westus2").Units == 4 })
	if text := <-sent; !strings.Contains(text, `"newCapacity":"4"`) || len(sent) > 0 {
		t.Errorf("webhook: got %s and %d more, want one for each change", text, len(sent))
	}

	broken.Store(true)
	wait(t, "an evaluation with the error of the server", func() bool {
		e := us.units(t, "westus2").Evaluation
		return e != nil && len(e.Rules) == 1 && strings.Contains(e.Rules[0].Error, "502")
	})
	wait(t, "status telling of the server", func() bool {
		s := must[api.Status](t)(n.API.Views.Status(t.Context()))
		return slices.ContainsFunc(s.Problems, func(p api.Problem) bool { return p.Code == "scaling_metrics_missing" })
	})
}
