//go:build linux

package cluster

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// sendPlan applies a plan at a region without waiting for other nodes.
func sendPlan(t *testing.T, r *harness.Region, b api.Bundle) {
	t.Helper()
	if _, err := r.API.PutPlan(t.Context(), b, "", api.ChangeOptions{Reason: "test", Wait: api.WaitNone, Timeout: time.Second}); err != nil {
		t.Fatalf("changing the plan at %s: %v", r.Name, err)
	}
}

func planState(t *testing.T, r *harness.Region) api.PlanState {
	t.Helper()
	p, err := r.API.Plan(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// markedPlan returns the service document with a static record that identifies the plan.
func markedPlan(c *harness.Cluster, mark string) api.Bundle {
	return c.Proposed(fmt.Sprintf("records: \"mark TXT \\\"%s\\\"\"", mark))
}

// servedMark returns the identifying record of the plan that a region serves.
func servedMark(r *harness.Region) string {
	got, err := r.Ask("TXT mark.gtm.test")
	if err != nil {
		return err.Error()
	}
	return strings.Trim(strings.Join(got.Answers(), " "), `"`)
}

// serving waits until regions answer from a plan.
func serving(t *testing.T, within time.Duration, mark string, regions ...*harness.Region) time.Duration {
	t.Helper()
	begin := time.Now()
	for _, r := range regions {
		hosttest.Eventually(t, within-time.Since(begin), r.Name+" answering from plan "+mark, func() (bool, string) {
			got := servedMark(r)
			return got == mark, got
		})
	}
	return time.Since(begin)
}

// awaitSource waits until a region has saved the marked document as the latest one of its source. It is copied
// in the background, and without it a promoted node takes the next document for that of another writer.
func awaitSource(t *testing.T, r *harness.Region, mark string) {
	t.Helper()
	hosttest.Eventually(t, harness.ConvergeTime, r.Name+" saving the document "+mark, func() (bool, string) {
		saved, err := os.ReadFile(r.Path("state/sources.current"))
		return strings.Contains(string(saved), mark), fmt.Sprint(err)
	})
}

// TestPrimaryDead kills the primary. Plan changes are refused with a reason, but DNS, gateways and
// overrides keep working. A region that starts alone serves immediately from its disk. After a
// promotion, the old primary steps down when it returns.
func TestPrimaryDead(t *testing.T) {
	harness.Parallel(t)
	c := harness.StartCluster(t, harness.ClusterOptions{PlanSource: "api"})
	one, two, three := c.Regions[0], c.Regions[1], c.Regions[2]
	two.MustPut(t, markedPlan(c, "first"))
	serving(t, harness.ConvergeTime, "first", c.Regions...)
	awaitSource(t, two, "first")

	one.Kill()
	_, err := two.Put(t, markedPlan(c, "refused"))
	if client.KindOf(err) != api.Unavailable || !strings.Contains(err.Error(), "the primary, node n1, cannot be reached") || !strings.Contains(err.Error(), "management promote") {
		t.Errorf("a plan change without its writer: got %v, want %s, the writer named, and what to do", err, api.Unavailable)
	}
	for _, r := range []*harness.Region{two, three} {
		if status := gatewayStatus(t, r); status != http.StatusOK {
			t.Errorf("%s: the gateway answers %d, want 200", r.Name, status)
		}
	}
	coldStart(t, two, three)

	out := hosttest.Run(t, "meridian", "management", "promote", "n2", "--reason", "n1 is lost", "--server",
		three.Server())
	if !strings.Contains(out, "n2") {
		t.Errorf("promoting: got %q, want n2 named", out)
	}
	three.MustPut(t, markedPlan(c, "second"))
	serving(t, harness.ConvergeTime, "second", two, three)

	one.Start(t)
	one.Ready(t)
	took := serving(t, harness.ConvergeTime, "second", one)
	p := planState(t, one)
	if p.Writer.Here || p.Writer.Name != "n2" || p.Version.Term != 2 {
		t.Errorf("the old primary: got writer %+v, version %+v, want n2 and term 2", p.Writer, p.Version)
	}
	next := p.Version.Seq + 1
	one.MustPut(t, markedPlan(c, "third")) // handed to n2
	serving(t, harness.ConvergeTime, "third", c.Regions...)
	if p := planState(t, one); p.Version.Term != 2 || p.Version.Seq != next {
		t.Errorf("got version %+v, want term 2, sequence %d", p.Version, next)
	}
	t.Logf("the old primary serves the new plan %v after it is ready", took.Round(time.Millisecond))
}

// coldStart kills regions and starts one of them alone, then the others.
func coldStart(t *testing.T, alone *harness.Region, others ...*harness.Region) {
	t.Helper()
	for _, r := range others {
		r.Kill()
	}
	harness.Timely(t, "first answer of a region alone", time.Second, func() time.Duration {
		alone.Kill()
		begin := time.Now()
		alone.Start(t)
		hosttest.Eventually(t, harness.StartTime, "first answer of a region alone", func() (bool, string) {
			got, err := harness.AskWithin(alone.At(), "A contoso.gtm.test", 50*time.Millisecond)
			if err == nil && len(got.Answers()) == 0 {
				t.Fatalf("first answer of a region alone: got %s, want an address: the registry is on its disk", got.Text)
			}
			return err == nil, fmt.Sprint(err)
		})
		return alone.ExcessStartTime(t, time.Since(begin))
	})
	alone.Ready(t)
	serving(t, harness.ConvergeTime, "first", alone)
	if p := planState(t, alone); p.Writer.Reachable || p.Provisional {
		t.Errorf("a region alone: got %+v, want the committed plan and a writer that cannot be reached", p)
	}
	if n := len(planState(t, alone).Nodes); n != 3 {
		t.Errorf("a region alone knows %d nodes, want 3: the registry does not expire", n)
	}
	for _, r := range others {
		r.Start(t)
		r.Ready(t)
		serving(t, harness.ConvergeTime, "first", r)
	}
	hosttest.Eventually(t, harness.StartTime, "the others being back", func() (bool, string) {
		n, seen := members(t, alone)
		return n == 1+len(others), seen
	})
}

// serials follows the zone's serials at all regions until it is stopped.
type serials struct {
	quit chan struct{}
	done sync.WaitGroup
	mu   sync.Mutex
	back []string // cases in which a serial decreased
	seen map[string][]string
}

func watchSerials(t *testing.T, regions []*harness.Region) *serials {
	t.Helper()
	s := &serials{quit: make(chan struct{}), seen: map[string][]string{}}
	stop := sync.OnceFunc(func() { close(s.quit) })
	t.Cleanup(func() {
		stop()
		s.done.Wait()
	})
	for _, r := range regions {
		s.done.Go(func() {
			last := 0
			tick := time.NewTicker(2 * time.Millisecond)
			defer tick.Stop()
			for {
				select {
				case <-s.quit:
					return
				case <-tick.C:
				}
				got, err := harness.AskWithin(r.At(), "SOA gtm.test", 50*time.Millisecond)
				if err != nil || len(got.Answers()) != 1 {
					continue
				}
				serial := 0
				if _, err := fmt.Sscan(strings.Fields(got.Answers()[0])[2], &serial); err != nil {
					continue
				}
				s.note(r.Name, last, serial)
				last = serial
			}
		})
	}
	return s
}

func (s *serials) note(name string, last, serial int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if serial < last {
		s.back = append(s.back, fmt.Sprintf("%s: %d after %d", name, serial, last))
	}
	if serial != last {
		s.seen[name] = append(s.seen[name], fmt.Sprint(serial))
	}
}

// TestSuspendedPrimary suspends the primary during a write, promotes another region and changes the plan
// there. The old primary's writes must be refused when it resumes, and no serial may decrease.
func TestSuspendedPrimary(t *testing.T) {
	harness.Parallel(t)
	c := harness.StartCluster(t, harness.ClusterOptions{PlanSource: "api"})
	one, two, three := c.Regions[0], c.Regions[1], c.Regions[2]
	s := watchSerials(t, c.Regions)
	one.MustPut(t, markedPlan(c, "before"))
	awaitSource(t, two, "before")
	version := planState(t, one).Version.Text
	late := make(chan error, 1)
	go func() { // in progress when the primary is suspended
		_, err := one.API.PutPlan(t.Context(), markedPlan(c, "late"), version, api.ChangeOptions{Reason: "late", Wait: api.WaitNone, Timeout: time.Second})
		late <- err
	}()
	one.Signal(t, syscall.SIGSTOP)
	for _, r := range []*harness.Region{two, three} {
		hosttest.Eventually(t, harness.StartTime, r.Name+" missing n1", func() (bool, string) {
			alive, seen := members(t, r)
			return alive == 2, seen
		})
	}
	_, err := three.API.Promote(t.Context(), "n2", api.ChangeOptions{Reason: "n1 is frozen", Timeout: 5 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	for i := range 4 {
		sendPlan(t, two, markedPlan(c, fmt.Sprintf("after %d", i)))
	}
	serving(t, harness.ConvergeTime, "after 3", two, three)
	one.Signal(t, syscall.SIGCONT)
	t.Logf("what was on its way: %v", <-late)
	serving(t, harness.StartTime, "after 3", c.Regions...)
	for _, r := range c.Regions {
		if p := planState(t, r); p.Version.Term != 2 || p.Writer.Name != "n2" {
			t.Errorf("%s: got version %+v of %s, want term 2 of n2", r.Name, p.Version, p.Writer.Name)
		}
	}
	three.MustPut(t, markedPlan(c, "last"))
	serving(t, harness.ConvergeTime, "last", c.Regions...)
	three.Signal(t, syscall.SIGSTOP) // now suspend a secondary
	hosttest.Eventually(t, harness.StartTime, "n2 missing n3", func() (bool, string) {
		alive, seen := members(t, two)
		return alive == 2, seen
	})
	for i := range 3 {
		sendPlan(t, two, markedPlan(c, fmt.Sprintf("meanwhile %d", i)))
	}
	three.Signal(t, syscall.SIGCONT)
	serving(t, harness.StartTime, "meanwhile 2", c.Regions...)
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.back) > 0 {
		t.Errorf("serials went back: %v", s.back)
	}
	for _, r := range c.Regions {
		if len(s.seen[r.Name]) < 2 {
			t.Errorf("%s: saw serials %v, want several", r.Name, s.seen[r.Name])
		}
	}
}

// TestLargePlan checks that all regions apply several 1 MiB plans. It limits CPU time, which does
// not depend on the machine's load.
func TestLargePlan(t *testing.T) {
	harness.Parallel(t)
	c := harness.StartCluster(t, harness.ClusterOptions{PlanSource: "api"})
	var large strings.Builder
	profile := "  - {name: app%05d, trafficRoutingMethod: Weighted, ttl: 30, endpoints: [{name: us, target: 192.0.2.%d, alwaysServe: Enabled}, {name: eu, target: 198.51.100.%d, alwaysServe: Enabled}]}\n"
	for i := 0; large.Len() < 1<<20; i++ {
		fmt.Fprintf(&large, profile, i, i%250+1, i%250+1)
	}
	used := func() (all time.Duration) {
		for _, r := range c.Regions {
			all += harness.CPUTime(t, r.Cmd.Process.Pid)
		}
		return all
	}
	before := used()
	for i, at := range c.Regions {
		mark := fmt.Sprintf("large %d", i)
		begin := time.Now()
		change := at.MustPut(t, c.Proposed(large.String()+fmt.Sprintf("records: \"mark TXT \\\"%s\\\"\"", mark)))
		serving(t, 2*harness.StartTime, mark, c.Regions...)
		t.Logf("plan of %d octets in service everywhere after %v", large.Len(), time.Since(begin).Round(time.Millisecond))
		c.Regions[0].AwaitApplied(t, change, 3) // it writes the plan
	}
	each := (used() - before) / time.Duration(len(c.Regions)*len(c.Regions))
	t.Logf("%v of a processor for each plan and region", each)
	if each > 5*time.Second {
		t.Errorf("a region used %v of a processor for each plan, want at most 5 s", each)
	}
}
