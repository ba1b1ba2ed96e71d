//go:build linux

package cluster

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"meridian/e2e/harness"
	"meridian/internal/testing/dnstest"
	"meridian/internal/testing/hosttest"
)

// applySecondPlan applies another plan, so that two generations are stored.
func applySecondPlan(t *testing.T, n *harness.Node, at netip.AddrPort) {
	t.Helper()
	hosttest.Write(t, n.Dir, "service.yaml", harness.LoneService("192.0.2.82"))
	harness.AwaitAnswer(t, harness.ConvergeTime, at, "A web.gtm.test", "192.0.2.82")
	hosttest.Eventually(t, harness.ConvergeTime, "second plan on disk and in the history", func() (bool, string) {
		s := n.Status(t)
		h, err := n.API.PlanHistory(t.Context(), 0)
		return s.Plan.Serial == 2 && s.Plan.Durable && len(h.Plans) > 0 && h.Plans[0].Version.Seq == 2, fmt.Sprintf("%+v %+v %v", s.Plan, h.Plans, err)
	})
}

// restarted restarts the node and returns the time until its first correct answer.
func restarted(t *testing.T, n *harness.Node, at netip.AddrPort, want string) time.Duration {
	t.Helper()
	begin := time.Now()
	n.Start(t)
	hosttest.Eventually(t, harness.StartTime, "first answer after a restart", func() (bool, string) {
		r, err := harness.AskWithin(at, "A web.gtm.test", 50*time.Millisecond)
		if err != nil {
			return false, err.Error() + "\n" + hosttest.Tail(n.Log.String())
		}
		if got := r.Answers(); !slices.Equal(got, []string{want}) {
			t.Fatalf("first answer after a restart: got %q, want %q", got, want)
		}
		return true, ""
	})
	return time.Since(begin)
}

// TestRestartAlone restarts a node from its disk while its document, its
// resolver, its references and its targets are gone.
func TestRestartAlone(t *testing.T) {
	n, at := harness.StartStandalone(t, "192.0.2.81")
	like := harness.NewNode(t, "", harness.LoneNode(at.String()), harness.LoneService("192.0.2.81")) // never started
	remove(t, n.Path("service.yaml"))
	var took []time.Duration
	for i := range 3 {
		if i%2 == 0 {
			n.Kill()
		} else if err := n.Stop(t, syscall.SIGTERM); err != nil {
			t.Fatalf("ending the node: %v", err)
		}
		took = append(took, like.ExcessStartTime(t, restarted(t, n, at, "192.0.2.81")))
	}
	if harness.Median(took) > time.Second {
		t.Errorf("first right answer after exec, beyond the machine's: got %v, want a median of at most 1 s", took)
	}
	n.Ready(t)
	s := n.Status(t)
	if s.Plan.Source != "disk" || s.Plan.Serial != 1 || !s.Plan.Durable || !strings.Contains(s.Plan.Rejected, "service.yaml") || s.OK {
		t.Errorf("status: got %+v, ok %t, want plan 1 from disk, with the missing file named, and not ok", s.Plan, s.OK)
	}
	if p, ok := n.Problem(t, "plan_rejected"); !ok || !strings.Contains(p.Text, "no such file") {
		t.Errorf("status names no rejected plan: %+v", s.Problems)
	}
	n.Event(t, "plan_rejected")
	out, err := hosttest.Attempt(t, "meridian", "status", "--server", n.Server())
	if err == nil || !strings.Contains(out, "from disk") || !strings.Contains(out, "service.yaml") {
		t.Errorf("meridian status: got %v and\n%s\nwant exit 1, the plan from disk and the missing file", err, out)
	}
	harness.Always(t, 3*time.Second, "answers while everything else is dead", func() (bool, string) {
		return harness.HasAnswer(at, "A probed.gtm.test")
	})

	hosttest.Write(t, n.Dir, "service.yaml", harness.LoneService("192.0.2.83")) // the document is back
	harness.AwaitAnswer(t, harness.ConvergeTime, at, "A web.gtm.test", "192.0.2.83")
	if s := n.Status(t); s.Plan.Serial != 2 || s.Plan.Rejected != "" {
		t.Errorf("status: got %+v, want plan 2, nothing rejected", s.Plan)
	}
}

func remove(t *testing.T, path string) {
	t.Helper()
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
}

// TestDamagedState damages the newest generation on disk in many ways: the one
// before it is served, and the node says so.
func TestDamagedState(t *testing.T) {
	harness.Parallel(t)
	n, at := harness.StartStandalone(t, "192.0.2.81")
	applySecondPlan(t, n, at)
	n.Kill()
	remove(t, n.Path("service.yaml"))
	good := []byte(hosttest.Read(t, n.Path("state/plan.current")))
	flip := func(at int) []byte {
		out := bytes.Clone(good)
		out[at] ^= 0x10
		return out
	}
	for _, c := range []struct {
		name string
		data []byte
	}{
		{"empty", nil},
		{"cut in the header", good[:20]},
		{"cut in the middle", good[:len(good)/2]},
		{"last octet missing", good[:len(good)-1]},
		{"one octet more", append(bytes.Clone(good), 0)},
		{"magic flipped", flip(0)},
		{"version flipped", flip(11)},
		{"time flipped", flip(15)},
		{"length flipped", flip(24)},
		{"checksum flipped", flip(40)},
		{"data flipped", flip(len(good) / 2)},
		{"last octet flipped", flip(len(good) - 1)},
		{"another file", []byte(hosttest.Read(t, n.Path("state/cookie.current")))},
	} {
		t.Run(c.name, func(t *testing.T) {
			hosttest.Write(t, n.Dir, "state/plan.current", string(c.data))
			took := restarted(t, n, at, "192.0.2.81")
			n.Ready(t)
			if s := n.Status(t); s.Plan.Serial != 1 || s.Plan.Source != "disk" {
				t.Errorf("got plan %d from %s, want 1 from disk", s.Plan.Serial, s.Plan.Source)
			}
			n.Says(t, harness.ConvergeTime, "state file damaged")
			if e := n.Event(t, "state_damaged"); !strings.Contains(e.Text, "plan.current") {
				t.Errorf("event: got %q, want the damaged file named", e.Text)
			}
			if p, ok := n.Problem(t, "state_damaged"); !ok || !strings.Contains(p.Text, "plan.current") {
				t.Errorf("status: got %+v, want state_damaged with the file named", n.Status(t).Problems)
			}
			t.Logf("first right answer after %v", took)
			n.Kill()
		})
	}
}

// TestBothGenerationsDamaged checks that a node without a document falls back to its history if
// both generations of its plan are damaged. If the history is damaged too, it exits and names the
// files, unless it has its document.
func TestBothGenerationsDamaged(t *testing.T) {
	harness.Parallel(t)
	n, at := harness.StartStandalone(t, "192.0.2.81")
	applySecondPlan(t, n, at)
	n.Kill()
	document := hosttest.Read(t, n.Path("service.yaml"))
	remove(t, n.Path("service.yaml"))
	hosttest.Write(t, n.Dir, "state/plan.current", "broken", "state/plan.previous", "broken too")
	restarted(t, n, at, "192.0.2.82")
	n.Kill()
	plans, err := filepath.Glob(n.Path("state/plan*"))
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range plans {
		hosttest.Write(t, n.Dir, "state/"+filepath.Base(file), "broken")
	}
	n.Start(t)
	select {
	case <-n.Ended:
	case <-time.After(harness.StartTime):
		t.Fatal("the node runs without anything to serve")
	}
	for _, want := range []string{"service.yaml", "plan.current", "plan.previous"} {
		if !strings.Contains(n.Log.String(), want) {
			t.Errorf("the node printed\n%swant %s named", n.Log.String(), want)
		}
	}
	if code := n.Cmd.ProcessState.ExitCode(); code != 1 {
		t.Errorf("got exit code %d, want 1", code)
	}
	hosttest.Write(t, n.Dir, "service.yaml", document)
	restarted(t, n, at, "192.0.2.82")
}

// TestKilledWhileSaving repeatedly kills a node during plan changes. The stored plan must always be
// usable.
func TestKilledWhileSaving(t *testing.T) {
	harness.Parallel(t)
	n, at := harness.StartStandalone(t, "192.0.2.1")
	for i := range 12 {
		for j := range 4 {
			hosttest.Write(t, n.Dir, "service.yaml", harness.LoneService(fmt.Sprintf("192.0.2.%d", 10*i+j+1)))
			n.Signal(t, syscall.SIGHUP)
			harness.Pause(t, time.Duration(i*3)*time.Millisecond)
		}
		n.Kill()
		remove(t, n.Path("service.yaml"))
		n.Start(t)
		n.Ready(t)
		if ok, seen := harness.HasAnswer(at, "A web.gtm.test"); !ok {
			t.Fatalf("after kill %d: %s", i, seen)
		}
		if _, damaged := n.Problem(t, "state_damaged"); damaged || strings.Contains(n.Log.String(), "damaged") {
			t.Fatalf("after kill %d a generation is damaged:\n%s", i, n.Log.String())
		}
	}
}

// cookieOption is the code of DNS cookies (RFC 7873).
const cookieOption = 10

// cookie asks with a cookie and returns the one in the reply.
func cookie(t *testing.T, at netip.AddrPort, with []byte) []byte {
	t.Helper()
	query, err := dnstest.Query("A web.gtm.test +cookie=" + hex.EncodeToString(with))
	if err != nil {
		t.Fatal(err)
	}
	msg, err := dnstest.UDP(at, query, dnstest.Patience)
	if err != nil {
		t.Fatal(err)
	}
	got, ok := dnstest.Option(msg, cookieOption)
	if !ok || len(got) != 24 {
		t.Fatalf("got cookie %x, want 24 octets", got)
	}
	return got
}

// TestKilledUnderLoad kills and restarts a node under queries. The outage must be short, and
// earlier DNS cookies must stay valid.
func TestKilledUnderLoad(t *testing.T) {
	n, at := harness.StartStandalone(t, "192.0.2.81")
	before := cookie(t, at, []byte("clientck"))
	load := startLoad(at)
	load.waitFor(t, 200)
	harness.Timely(t, "gap from the kill to the first right answer", time.Second, func() time.Duration {
		n.Kill()
		died := time.Now()
		n.Start(t)
		harness.AwaitAnswer(t, harness.StartTime, at, "A web.gtm.test", "192.0.2.81")
		return n.ExcessStartTime(t, time.Since(died))
	})
	load.waitFor(t, load.answers()+200)
	load.stop()
	t.Logf("%d right answers, %d wrong", load.answers(), load.wrong)
	if load.wrong > 0 {
		t.Errorf("got %d wrong answers: %s", load.wrong, load.example)
	}
	if after := cookie(t, at, before); !bytes.Equal(after, before) {
		t.Errorf("a cookie of before the kill was renewed: got %x, want %x", after, before)
	}
}

// load asks over and over in two goroutines.
type load struct {
	mu      sync.Mutex
	right   int
	wrong   int
	example string
	quit    chan struct{}
	done    sync.WaitGroup
}

func startLoad(at netip.AddrPort) *load {
	l := &load{quit: make(chan struct{})}
	for range 2 {
		l.done.Go(func() { l.run(at) })
	}
	return l
}

func (l *load) run(at netip.AddrPort) {
	for {
		select {
		case <-l.quit:
			return
		default:
		}
		r, err := harness.AskWithin(at, "A web.gtm.test", 20*time.Millisecond)
		if err != nil {
			continue // nobody is there, or the reply was lost
		}
		l.mu.Lock()
		if slices.Equal(r.Answers(), []string{"192.0.2.81"}) {
			l.right++
		} else {
			l.wrong++
			l.example = r.Text
		}
		l.mu.Unlock()
	}
}

func (l *load) answers() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.right
}

func (l *load) waitFor(t *testing.T, answers int) {
	t.Helper()
	hosttest.Eventually(t, harness.StartTime, "answers under load", func() (bool, string) {
		return l.answers() >= answers, fmt.Sprint(l.answers())
	})
}

func (l *load) stop() {
	close(l.quit)
	l.done.Wait()
}
