//go:build linux

package e2e

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// weekdays are all days: the tests' windows are open on any of them.
const weekdays = "[Monday, Tuesday, Wednesday, Thursday, Friday, Saturday, Sunday]"

// schedules returns two drill schedules whose windows have just opened. The second is blocked. They
// use a time zone where it is about noon, so that no window extends into an unblocked day.
func schedules(now time.Time) string {
	ahead := 12 - now.UTC().Hour()
	now = now.In(time.FixedZone(fmt.Sprintf("Etc/GMT%+d", -ahead), ahead*3600)) // these names have the sign reversed
	today, tomorrow := now.Format(time.DateOnly), now.AddDate(0, 0, 1).Format(time.DateOnly)
	return fmt.Sprintf(`
drills:
  - {name: weekly, location: West Europe, for: 2m, window: {days: %[1]s, start: "%[2]s", duration: 30m, timeZone: %[5]s}}
  - {name: frozen, location: Japan East, for: 2m, window: {days: %[1]s, start: "%[2]s", duration: 30m, timeZone: %[5]s}, blocked: [{from: %[3]s, to: %[4]s}]}
`, weekdays, now.Format("15:04"), today, tomorrow, now.Location())
}

// TestDrillSchedule checks that a scheduled drill starts exactly once, and that a blocked one does
// not start. It then tries a drill without enough capacity.
func TestDrillSchedule(t *testing.T) {
	harness.Parallel(t)
	c := harness.NewCluster(t, harness.ClusterOptions{TTL: 1, Extra: schedules(time.Now())})
	for _, r := range c.Regions {
		service := hosttest.Read(t, r.Path("service.yaml"))
		service = strings.ReplaceAll(service, "primary: true}", "primary: true, unitCapacity: {requestsPerSecond: 20}}")
		service = strings.ReplaceAll(service, "primary: false}", "primary: false, unitCapacity: {requestsPerSecond: 20}}")
		hosttest.Write(t, r.Dir, "service.yaml", service)
	}
	for _, r := range c.Regions {
		r.Start(t)
	}
	for _, r := range c.Regions {
		r.Ready(t)
	}
	of := c.Regions[1]
	for _, r := range c.Regions {
		hosttest.Eventually(t, 2*harness.StartTime, r.Name+" knowing a drill", func() (bool, string) {
			all, err := r.API.Drills(t.Context(), 0)
			return err == nil && len(all.Drills) > 0, fmt.Sprintf("%v %+v", err, all)
		})
	}
	awaitRegional(t, c, of, false, harness.ConvergeTime, c.Regions...)
	first := scheduledDrill(t, c)
	if !strings.HasPrefix(first.ID, "weekly-") || first.Schedule != "weekly" || first.By != "schedule weekly" {
		t.Errorf("got %+v, want the drill of the schedule", first)
	}
	hosttest.Run(t, "meridian", "--server", of.Server(), "drill", "abort", "--reason", "seen enough")
	awaitRestored(t, c, of, harness.ConvergeTime)
	hosttest.Eventually(t, harness.StartTime, "the end of the drill being on disk", func() (bool, string) {
		data, err := os.ReadFile(c.Regions[0].Path("state/drills.current"))
		return strings.Contains(string(data), `"ended":`), fmt.Sprint(err)
	})
	// A restarted primary must not repeat the drill in the same window.
	c.Regions[0].Kill()
	c.Regions[0].Start(t)
	c.Regions[0].Ready(t)
	c.AwaitHealthy(t)
	harness.Always(t, 3*time.Second, "one drill", func() (bool, string) {
		return scheduledDrill(t, c).ID == first.ID, ""
	})
	checkSchedules(t, c)
	drillCapacity(t, c)
}

// scheduledDrill returns the single drill that all regions agree on.
func scheduledDrill(t *testing.T, c *harness.Cluster) (out api.Drill) {
	t.Helper()
	for _, r := range c.Regions {
		all, err := r.API.Drills(t.Context(), 0)
		if err != nil {
			t.Fatal(err)
		}
		if len(all.Drills) != 1 || out.ID != "" && out.ID != all.Drills[0].ID {
			t.Fatalf("%s knows %+v, want one drill, %s", r.Name, all.Drills, out.ID)
		}
		out = all.Drills[0]
	}
	return out
}

// checkSchedules checks the list of upcoming drills.
func checkSchedules(t *testing.T, c *harness.Cluster) {
	t.Helper()
	all, err := c.Regions[2].API.Drills(t.Context(), 0)
	if err != nil {
		t.Fatal(err)
	}
	next := map[string]time.Duration{}
	for _, s := range all.Schedules {
		if s.Next != nil {
			next[s.Name] = time.Until(*s.Next)
		}
	}
	if n := next["weekly"]; n < 23*time.Hour || n > 24*time.Hour {
		t.Errorf("weekly is next in %v, want a day less what has gone by", n)
	}
	if n := next["frozen"]; n < 47*time.Hour || n > 48*time.Hour {
		t.Errorf("frozen is next in %v, want two days less what has gone by: today and tomorrow are blocked", n)
	}
}

// drillCapacity drills while the others could not carry the load.
func drillCapacity(t *testing.T, c *harness.Cluster) {
	of := c.Regions[2]
	load := startDrillClients(c.Regions)
	defer load.Stop()
	order := api.DrillOrder{Location: of.ID, For: "10m"}
	numbers := regexp.MustCompile(`the load of ([0-9,]+) rps would exceed the remaining locations' capacity of 40 rps`)
	hosttest.Eventually(t, harness.StartTime, "a drill being refused for want of capacity", func() (bool, string) {
		dry, err := of.API.StartDrill(t.Context(), order, api.ChangeOptions{Reason: "test", DryRun: true})
		seen := fmt.Sprintf("%v %+v", err, dry.Findings)
		return err == nil && numbers.MatchString(seen), seen
	})
	_, err := of.API.StartDrill(t.Context(), order, api.ChangeOptions{Reason: "test"})
	if err == nil || !numbers.MatchString(err.Error()) {
		t.Fatalf("got %v, want a refusal with numbers", err)
	}
	t.Logf("refused: %v", err)
	order.Force = true
	change, err := of.API.StartDrill(t.Context(), order, api.ChangeOptions{Reason: "test"})
	if err != nil || !numbers.MatchString(fmt.Sprint(change.Findings)) {
		t.Fatalf("by force: got %v %+v, want it started, with the finding", err, change.Findings)
	}
	awaitWithdrawn(t, c, of)
	hosttest.Run(t, "meridian", "--server", c.Regions[0].Server(), "drill", "abort", "--reason", "seen enough")
	awaitRestored(t, c, of, harness.ConvergeTime)
}
