//go:build linux

package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// TestReload changes the document in place, behind a symbolic link, and by a
// folder that is swapped.
func TestReload(t *testing.T) {
	harness.Parallel(t)
	n, at := harness.StartStandalone(t, "192.0.2.81")
	t.Run("written", func(t *testing.T) {
		hosttest.Write(t, n.Dir, "service.yaml", harness.LoneService("192.0.2.82"))
		t.Logf("answer changed after %v", harness.AwaitAnswer(t, harness.ConvergeTime, at, "A web.gtm.test", "192.0.2.82"))
		planIs(t, n, 2)
	})
	t.Run("renamed over", func(t *testing.T) {
		hosttest.Write(t, n.Dir, "service.new", harness.LoneService("192.0.2.83"))
		rename(t, n.Path("service.new"), n.Path("service.yaml"))
		harness.AwaitAnswer(t, harness.ConvergeTime, at, "A web.gtm.test", "192.0.2.83")
		planIs(t, n, 3)
	})
	t.Run("touched only", func(t *testing.T) {
		hosttest.Write(t, n.Dir, "service.yaml", "# the same\n"+harness.LoneService("192.0.2.83"))
		n.Signal(t, syscall.SIGHUP)
		n.Metric(t, `meridian_plan_loads_total\{outcome="unchanged"\} [1-9]`)
		planIs(t, n, 3)
	})
	t.Run("signal shows the difference", func(t *testing.T) {
		hosttest.Write(t, n.Dir, "service.yaml", harness.LoneService("192.0.2.84"))
		n.Signal(t, syscall.SIGHUP)
		harness.AwaitAnswer(t, harness.ConvergeTime, at, "A web.gtm.test", "192.0.2.84")
		planIs(t, n, 4)
		hosttest.Eventually(t, harness.ConvergeTime, "event of plan 4", func() (bool, string) { // the event follows the plan's activation
			e := n.Event(t, "plan_changed")
			return strings.Contains(e.Text, "plan 4 replaces 3"), e.Text
		})
	})
}

// planIs checks the plan version in the status and in the SOA record.
func planIs(t *testing.T, n *harness.Node, serial uint32) {
	t.Helper()
	if got := n.Status(t).Plan.Serial; got != serial {
		t.Errorf("plan: got %d, want %d", got, serial)
	}
	soa := harness.MustAsk(t, n.DNS(t), "SOA gtm.test").Answers()
	if len(soa) != 1 || !strings.Contains(soa[0], fmt.Sprintf(" %d 3600 ", serial)) {
		t.Errorf("SOA: got %q, want serial %d", soa, serial)
	}
}

func rename(t *testing.T, from, to string) {
	t.Helper()
	if err := os.Rename(from, to); err != nil {
		t.Fatal(err)
	}
}

// TestBadDocumentChangesNothing puts broken documents where a good one was.
func TestBadDocumentChangesNothing(t *testing.T) {
	harness.Parallel(t)
	n, at := harness.StartStandalone(t, "192.0.2.81")
	before := n.Status(t)
	for _, c := range []struct{ name, document, says string }{
		{"range", strings.Replace(harness.LoneService("192.0.2.82"), "alwaysServe: Enabled", "alwaysServe: Enabled, weight: 1001", 1), `service\.yaml:13:\d+: .*weight: "1001": must be an integer between 1 and 1000`},
		{"unknown key", "frobnicate: 1\n" + harness.LoneService("192.0.2.82"), `service\.yaml:1:1: frobnicate: unknown key`},
		{"half a file", harness.LoneService("192.0.2.82")[:80], `service\.yaml:\d+:\d+: `},
		{"empty", "", `service\.yaml`},
		{"not text", "\xff\xfe\x00", `service\.yaml`},
		{"loop", strings.Replace(harness.LoneService("192.0.2.82"), "target: 192.0.2.82, alwaysServe: Enabled", "profile: web", 1), `service\.yaml:13:\d+: `},
	} {
		t.Run(c.name, func(t *testing.T) {
			hosttest.Write(t, n.Dir, "service.yaml", c.document)
			n.Signal(t, syscall.SIGHUP)
			said := regexp.MustCompile(c.says)
			hosttest.Eventually(t, harness.ConvergeTime, "status that says "+c.says, func() (bool, string) {
				p, ok := n.Problem(t, "plan_rejected")
				return ok && said.MatchString(p.Text), p.Text
			})
			hosttest.Eventually(t, harness.ConvergeTime, "log that says "+c.says, func() (bool, string) {
				return said.MatchString(n.Log.String()), hosttest.Tail(n.Log.String())
			})
			if after := n.Status(t); after.Plan.Serial != before.Plan.Serial || after.Plan.Hash != before.Plan.Hash || after.OK {
				t.Errorf("plan: got %+v, want %+v, and a status that is not ok", after.Plan, before.Plan)
			}
			planIs(t, n, before.Plan.Serial)
			harness.AwaitAnswer(t, time.Second, at, "A web.gtm.test", "192.0.2.81")
		})
	}
	hosttest.Write(t, n.Dir, "service.yaml", harness.LoneService("192.0.2.83"))
	harness.AwaitAnswer(t, harness.ConvergeTime, at, "A web.gtm.test", "192.0.2.83")
	planIs(t, n, before.Plan.Serial+1)
	if p, still := n.Problem(t, "plan_rejected"); still {
		t.Errorf("the status still tells of a rejected plan: %s", p.Text)
	}
}

// TestSwappedFolder updates the document as Kubernetes does, by replacing a link to its directory.
func TestSwappedFolder(t *testing.T) {
	harness.Parallel(t)
	n := harness.NewNode(t, "", harness.PlainNode, "")
	remove(t, n.Path("service.yaml"))
	for i, address := range []string{"192.0.2.81", "192.0.2.82"} {
		dir := n.Path(fmt.Sprintf("v%d", i+1))
		if err := os.Mkdir(dir, 0o755); err != nil {
			t.Fatal(err)
		}
		hosttest.Write(t, dir, "service.yaml", harness.LoneService(address))
	}
	link := func(to, name string) {
		if err := os.Symlink(to, n.Path(name)); err != nil {
			t.Fatal(err)
		}
	}
	link("v1", "data")
	link(filepath.Join("data", "service.yaml"), "service.yaml")
	n.Start(t)
	n.Ready(t)
	at := n.DNS(t)
	harness.AwaitAnswer(t, harness.ConvergeTime, at, "A web.gtm.test", "192.0.2.81")
	link("v2", "data.new")
	rename(t, n.Path("data.new"), n.Path("data"))
	harness.AwaitAnswer(t, harness.ConvergeTime, at, "A web.gtm.test", "192.0.2.82")
}

// TestSignalReload checks that SIGHUP reloads the document, and that the log shows the result.
func TestSignalReload(t *testing.T) {
	harness.Parallel(t)
	n := harness.NewNode(t, "", strings.Replace(harness.PlainNode, "service: service.yaml",
		"service: docs/service.yaml", 1), "")
	for i, address := range []string{"192.0.2.81", "192.0.2.82"} {
		dir := n.Path(fmt.Sprintf("v%d", i+1))
		if err := os.Mkdir(dir, 0o755); err != nil {
			t.Fatal(err)
		}
		hosttest.Write(t, dir, "service.yaml", harness.LoneService(address))
	}
	if err := os.Symlink("v1", n.Path("docs")); err != nil {
		t.Fatal(err)
	}
	n.Start(t)
	n.Ready(t)
	at := n.DNS(t)
	harness.AwaitAnswer(t, harness.ConvergeTime, at, "A web.gtm.test", "192.0.2.81")
	n.Signal(t, syscall.SIGHUP)
	n.Says(t, harness.ConvergeTime, "the document is identical to the active one") // the initial file check has finished
	if err := os.Symlink("v2", n.Path("docs.new")); err != nil {
		t.Fatal(err)
	}
	rename(t, n.Path("docs.new"), n.Path("docs"))
	n.Signal(t, syscall.SIGHUP)
	harness.AwaitAnswer(t, harness.ConvergeTime, at, "A web.gtm.test", "192.0.2.82")
	n.Says(t, harness.ConvergeTime, "192.0.2.81 -> 192.0.2.82") // the log shows the changed answers
}

// TestDiskFull checks that a node with a full disk keeps serving and reloading, reports the plan as
// not durable, and keeps the old file intact.
func TestDiskFull(t *testing.T) {
	harness.Parallel(t)
	hosttest.NeedRoot(t)
	hosttest.Need(t, "mount", "umount")
	n := harness.NewNode(t, "", harness.LoneNode("127.0.0.1:0"), harness.LoneService("192.0.2.81"))
	if err := os.Mkdir(n.Path("state"), 0o700); err != nil {
		t.Fatal(err)
	}
	hosttest.Run(t, "mount", "-t", "tmpfs", "-o", "size=256k,mode=0700", "tmpfs", n.Path("state"))
	t.Cleanup(func() { hosttest.Run(t, "umount", n.Path("state")) })
	n.Start(t)
	n.Ready(t)
	at := n.DNS(t)
	fill(t, n.Path("state/ballast"))
	kept := hosttest.Read(t, n.Path("state/plan.current"))
	hosttest.Write(t, n.Dir, "service.yaml", harness.LoneService("192.0.2.82"))
	harness.AwaitAnswer(t, harness.ConvergeTime, at, "A web.gtm.test", "192.0.2.82")
	if s := n.Status(t); s.Plan.Serial != 2 || s.Plan.Durable {
		t.Errorf("got %+v, want plan 2, not durable", s.Plan)
	}
	hosttest.Eventually(t, harness.ConvergeTime, "status that says so", func() (bool, string) {
		_, ok := n.Problem(t, "plan_not_durable")
		return ok, fmt.Sprintf("%+v", n.Status(t).Problems)
	})
	n.Event(t, "plan_not_durable")
	if got := hosttest.Read(t, n.Path("state/plan.current")); got != kept {
		t.Errorf("the stored plan changed: %d octets, were %d", len(got), len(kept))
	}
	remove(t, n.Path("state/ballast"))
	hosttest.Write(t, n.Dir, "service.yaml", harness.LoneService("192.0.2.83"))
	harness.AwaitAnswer(t, harness.ConvergeTime, at, "A web.gtm.test", "192.0.2.83")
	hosttest.Eventually(t, harness.ConvergeTime, "durable plan", func() (bool, string) {
		s := n.Status(t)
		return s.Plan.Durable, fmt.Sprintf("%+v", s.Plan)
	})
	n.Kill()
	remove(t, n.Path("service.yaml"))
	n.Start(t)
	n.Ready(t)
	at = n.DNS(t)
	harness.AwaitAnswer(t, harness.ConvergeTime, at, "A web.gtm.test", "192.0.2.83")
}

// fill fills the disk with a file. It repeats this, because a node may free the space of an older
// file.
func fill(t *testing.T, path string) {
	t.Helper()
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	block := make([]byte, 4096)
	for range 3 {
		for err = nil; err == nil; {
			_, err = f.Write(block)
		}
		harness.Pause(t, 50*time.Millisecond)
	}
}
