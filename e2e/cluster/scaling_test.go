//go:build linux

package cluster

import (
	"fmt"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// fleet is a directory with a file that holds a location's unit count. A program changes the count
// and logs its start and end.
type fleet struct{ dir string }

func newFleet(t *testing.T) fleet {
	t.Helper()
	f := fleet{hosttest.Folder(t)}
	hosttest.Write(t, f.dir, "units", "1\n", "runs", "", "scale", `cd "$1" || exit 1
echo "begin $2 $MERIDIAN_OLD_UNITS>$MERIDIAN_UNITS" >>runs
while [ -e hold ]; do sleep 0.05; done
[ -e broken ] && { echo 'quota exceeded'; exit 1; }
echo "$MERIDIAN_UNITS" >units
echo "end $2 $MERIDIAN_OLD_UNITS>$MERIDIAN_UNITS" >>runs
`)
	return f
}

// section is the part of a node file that has the node change this fleet.
func (f fleet) section(node string) string {
	return fmt.Sprintf("scaling: {command: {run: [/bin/sh, %[1]s/scale, %[1]s, %[2]s], count: [/bin/cat, %[1]s/units]}}\n", f.dir, node)
}

func (f fleet) runs(t *testing.T) string { return hosttest.Read(t, f.dir+"/runs") }

// scaledService has settings that follow requests within seconds.
const scaledService = `
autoscale:
  - name: requests
    locations: [West Europe, Japan East]
    profiles:
      - name: default
        capacity: {minimum: 1, maximum: 3}
        rules:
          - metricTrigger: {metricName: RequestsPerSecond, timeGrain: 5s, timeWindow: 10s, operator: GreaterThan, threshold: 20}
            scaleAction: {direction: Increase, cooldown: 0s}
          - metricTrigger: {metricName: RequestsPerSecond, timeGrain: 5s, timeWindow: 10s, operator: LessThan, threshold: 2}
            scaleAction: {direction: Decrease, cooldown: 0s}
`

// scaledCluster is a cluster of four nodes: one in West US 2 without a driver, two
// in West Europe, the first and the last, and one in Japan East.
func scaledCluster(t *testing.T, service string, europe, japan fleet) *harness.Cluster {
	t.Helper()
	c := harness.NewCluster(t, harness.ClusterOptions{Regions: 4, Extra: service})
	for i, r := range c.Regions {
		file := c.NodeFile(r)
		switch i {
		case 1:
			file += europe.section(r.Name)
		case 2:
			file += japan.section(r.Name)
		case 3:
			r.ID, r.Display = c.Regions[1].ID, c.Regions[1].Display
			file = c.NodeFile(r) + europe.section(r.Name)
		}
		overwrite(t, r.Path("node.yaml"), file)
		r.Start(t)
		r.Ready(t) // so that the second runs longer than the last
	}
	return c
}

// awaitUnits waits until a node shows a number of units of a location.
func awaitUnits(t *testing.T, r *harness.Region, location string, units int) api.Autoscale {
	t.Helper()
	var got api.Autoscale
	hosttest.Eventually(t, 2*harness.StartTime, fmt.Sprintf("%s having %d units", location, units), func() (bool, string) {
		var err error
		got, err = r.API.AutoscaleOf(t.Context(), location)
		return err == nil && got.Units == units && got.Wanted == units && got.Node != "", fmt.Sprintf("%+v, %v", got, err)
	})
	return got
}

// busyWith sends requests to a gateway until the returned function is called.
func busyWith(t *testing.T, r *harness.Region) (stop func()) {
	t.Helper()
	quit, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		tick := time.NewTicker(5 * time.Millisecond)
		defer tick.Stop()
		for {
			select {
			case <-quit:
				return
			case <-tick.C:
			}
			if resp, err := http.Get(r.URL()); err == nil {
				_ = resp.Body.Close()
			}
		}
	}()
	return func() {
		close(quit)
		<-done
	}
}

// TestLocationsScaleIndependently loads two secondary locations in turn. Each must scale out and in with
// its own load.
func TestLocationsScaleIndependently(t *testing.T) {
	harness.Parallel(t)
	europe, japan := newFleet(t), newFleet(t)
	c := scaledCluster(t, scaledService, europe, japan)
	us := c.Regions[0]

	stop := busyWith(t, c.Regions[1])
	awaitUnits(t, us, "westeurope", 3)
	if got := japan.runs(t); got != "" {
		t.Errorf("Japan East without load: got %q, want no run", got)
	}
	stop()
	stop = busyWith(t, c.Regions[2])
	awaitUnits(t, us, "japaneast", 3)
	awaitUnits(t, us, "westeurope", 1)
	stop()

	out := hosttest.Run(t, "meridian", "--server", us.Server(), "autoscale", "history", "westeurope", "-o", "tsv")
	if n := strings.Count(out, "\tautoscale\t"); n != 4 || !strings.Contains(out, "RequestsPerSecond") {
		t.Errorf("history: got\n%s\nwant four changes with their reasons", out)
	}

	out = hosttest.Run(t, "meridian", "--server", us.Server(), "scale", "westeurope", "3", "--reason", "sale")
	if !strings.Contains(out, "executed by "+c.Regions[1].Name) {
		t.Errorf("by hand: got %s, want it carried out", out)
	}
	awaitUnits(t, us, "westeurope", 1) // by a rule, as there is no load
	metrics, err := us.API.Metrics(t.Context())
	if want := `meridian_autoscale_units{location="westeurope"} 1`; err != nil || !strings.Contains(metrics, want) {
		t.Errorf("metrics: got error %v, want %s", err, want)
	}
}

// TestScalingSurvives kills the scaling node during an action. Another node must finish it once,
// and a restart of all nodes must repeat nothing.
func TestScalingSurvives(t *testing.T) {
	harness.Parallel(t)
	europe, japan := newFleet(t), newFleet(t)
	c := scaledCluster(t, "", europe, japan)
	us, first, second := c.Regions[0], c.Regions[1], c.Regions[3]
	awaitUnits(t, us, "westeurope", 1)
	order := func(units string, more ...string) string {
		return hosttest.Run(t, append([]string{"meridian", "--server", us.Server(), "scale", "westeurope", units, "--reason", "sale"}, more...)...)
	}

	hosttest.Write(t, europe.dir, "hold", "")
	order("3", "--wait", "none")
	hosttest.Eventually(t, harness.StartTime, first.Name+" beginning", func() (bool, string) {
		got := europe.runs(t)
		return got == "begin "+first.Name+" 1>3\n", got
	})
	first.Kill()
	remove(t, europe.dir+"/hold")
	awaitUnits(t, us, "westeurope", 3)
	want := fmt.Sprintf("begin %[1]s 1>3\nbegin %[2]s 1>3\nend %[2]s 1>3\n", first.Name, second.Name)
	if got := europe.runs(t); got != want {
		t.Errorf("killed in the middle: got\n%s\nwant\n%s", got, want)
	}
	us.Event(t, "scaling_moved")

	first.Start(t)
	first.Ready(t)
	for _, r := range c.Regions {
		if err := r.Stop(t, syscall.SIGTERM); err != nil {
			t.Errorf("stopping %s: %v", r.Name, err)
		}
	}
	hosttest.Write(t, europe.dir, "units", "4\n") // by other means
	for _, r := range c.Regions {
		r.Start(t)
	}
	for _, r := range c.Regions {
		r.Ready(t)
	}
	if got := awaitUnits(t, us, "westeurope", 4); len(got.History) != 1 || got.History[0].Reason != "sale" {
		t.Errorf("after a restart of all: got %+v, want the history", got)
	}

	hosttest.Write(t, europe.dir, "broken", "")
	if out := order("3"); !strings.Contains(out, "quota exceeded") {
		t.Errorf("a program that fails: got %s, want its words", out)
	}
	awaitProblem(t, us.Node, "scaling_failing", "location/westeurope")
	remove(t, europe.dir+"/broken")
	awaitUnits(t, us, "westeurope", 3)
}
