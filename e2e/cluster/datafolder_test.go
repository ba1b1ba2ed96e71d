//go:build linux

package cluster

import (
	"crypto/sha256"
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// stateFile returns a valid state file in the format of internal/storage/store/header.go.
func stateFile(name string, at time.Time, data string) string {
	header := binary.BigEndian.AppendUint32([]byte("MeridSt\n"), 1)
	header = binary.BigEndian.AppendUint64(header, uint64(at.UnixNano())) //nolint:gosec // two's complement
	header = binary.BigEndian.AppendUint64(header, uint64(len(data)))
	sum := sha256.Sum256([]byte(string(header) + name + data))
	return string(header) + string(sum[:]) + data
}

// stateHeader is the length of a state file's header.
const stateHeader = 8 + 4 + 8 + 8 + sha256.Size

// startupFault is a fault that a node encounters when it restarts.
type startupFault struct {
	what    string
	do      func()
	prefix  []string // of the command that starts it
	subject string   // subject of the expected problem, or empty if there is none
}

// TestStartsWithDamagedData restarts a node without its documents after each kind of damage to its
// state files, data directory and machine. It must answer queries and report the problem.
func TestStartsWithDamagedData(t *testing.T) {
	harness.Parallel(t)
	hosttest.NeedRoot(t)
	hosttest.Need(t, "unshare", "setpriv", "mount", "hostname")
	c := harness.NewCluster(t, harness.ClusterOptions{Regions: 2})
	one, two := c.Regions[0], c.Regions[1]
	for _, r := range c.Regions {
		r.Start(t)
	}
	for _, r := range c.Regions {
		r.Ready(t)
	}
	c.Settled(t, one, two)
	hosttest.Write(t, one.Dir, "value", "first")
	for range 2 { // two generations
		harness.ExitsWith(t, 0, "", one.Server(), "secret", "set", "key", "--file", one.Path("value"), "--reason", "test")
		one.MustSetDisabled(t, two.ID, true)
		one.MustSetDisabled(t, two.ID, false)
	}
	harness.ExitsWith(t, 0, "", one.Server(), "freeze", "--reason", "test")
	if err := one.Stop(t, syscall.SIGTERM); err != nil {
		t.Errorf("stopping: %v", err)
	}
	remove(t, one.Path("service.yaml"))
	cert, key := harness.Certificate(t, time.Now().Add(-time.Hour), "contoso.test")
	overwrite(t, one.Path("tls.pem"), string(cert))
	overwrite(t, one.Path("tls.key"), string(key))
	overwrite(t, one.Path("node.yaml"), strings.Replace(c.NodeFile(one), `:8080"}]`,
		`:8080"}, {address: "`+one.Address.String()+`:8443", tls: true, certificate: tls.pem, key: tls.key}]`, 1)+"geo: {databases: [city.mmdb]}\n")
	if err := os.Rename(one.Path("state"), one.Path("good")); err != nil {
		t.Fatal(err)
	}
	for _, h := range append(stateFaults(t, one), environmentFaults(t, one)...) {
		if err := os.RemoveAll(one.Path("state")); err != nil {
			t.Fatal(err)
		}
		hosttest.Run(t, "cp", "-a", one.Path("good"), one.Path("state"))
		if h.do != nil {
			h.do()
		}
		started := time.Now()
		one.Start(t, h.prefix...)
		hosttest.Eventually(t, harness.StartTime, "answers with "+h.what, func() (bool, string) {
			ok, seen := harness.HasAnswer(one.At(), "A contoso.gtm.test")
			return ok || !one.Alive(), seen
		})
		if !one.Alive() {
			t.Errorf("%s: the node ended: %s", h.what, hosttest.Tail(one.Log.String()))
			continue
		}
		one.Ready(t)
		all := one.Status(t).Problems
		reported := slices.ContainsFunc(all, func(p api.Problem) bool { return strings.HasPrefix(p.Subject, h.subject) })
		if h.subject != "" && !reported && (h.subject != "state/plan" || !repairedPlan(t, one, started)) {
			t.Errorf("%s: got %+v, want a problem of %s", h.what, all, h.subject)
		}
		one.Kill()
	}
}

// stateFaults returns the faults for each kind of state file in the region's directory "good".
func stateFaults(t *testing.T, r *harness.Region) []startupFault {
	t.Helper()
	files, err := filepath.Glob(r.Path("good/*.current"))
	if err != nil {
		t.Fatal(err)
	}
	var out []startupFault
	for _, file := range files {
		kind := strings.TrimSuffix(filepath.Base(file), ".current")
		subject := "state/" + kind
		if kind == "sessions" || strings.HasPrefix(kind, "plan-") { // sessions derive from the gossip key, and old plans are read only for a rollback
			subject = ""
		}
		for what, change := range map[string]func(string) string{
			"truncated":       func(s string) string { return s[:len(s)/2] },
			"zeroes":          func(s string) string { return strings.Repeat("\x00", len(s)) },
			"with wrong JSON": func(string) string { return stateFile(kind, time.Now(), `{"term":"x","a":[1`) },
		} {
			out = append(out, startupFault{what: kind + " " + what, do: func() { rewrite(t, r, kind, change) }, subject: subject})
		}
		others := func() { hosttest.Run(t, "sh", "-c", "chown 65534 "+r.Path("state/"+kind)+".*") }
		out = append(out, startupFault{kind + " of another owner", others, []string{"setpriv", "--inh-caps=-all", "--bounding-set=-all"}, subject})
	}
	for _, kind := range []string{"head", "health", "identity", "intent", "pins", "plan", "plans", "registry", "secrets"} {
		if !slices.ContainsFunc(out, func(h startupFault) bool { return h.subject == "state/"+kind }) {
			t.Errorf("the node left no %s", kind)
		}
	}
	return out
}

// rewrite changes all generations of a state.
func rewrite(t *testing.T, r *harness.Region, kind string, change func(string) string) {
	t.Helper()
	files, err := filepath.Glob(r.Path("state/" + kind + ".*"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no files of %s: %v", kind, err)
	}
	for _, file := range files {
		overwrite(t, file, change(hosttest.Read(t, file)))
	}
}

// environmentFaults returns faults of the data directory, the machine and other files.
func environmentFaults(t *testing.T, r *harness.Region) []startupFault {
	in := func(script string) []string {
		return []string{"unshare", "-mu", "sh", "-ec", script + `; exec "$@"`, "sh"}
	}
	savedIn := func(year int) func() {
		return func() {
			files, _ := filepath.Glob(r.Path("state/*.current"))
			for _, file := range files {
				kind := strings.TrimSuffix(filepath.Base(file), ".current")
				rewrite(t, r, kind, func(s string) string {
					return stateFile(kind, time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC), s[stateHeader:])
				})
			}
		}
	}
	state := r.Path("state")
	return []startupFault{
		{what: "an expired certificate", subject: "certificate/"},
		{what: "a read-only folder", prefix: in("mount --bind " + state + " " + state + "; mount -o remount,bind,ro " + state), subject: "state"},
		{what: "a full disk", prefix: in("mount -t tmpfs -o size=1m,mode=0700 tmpfs " + state + "; cp -a " + r.Path("good") + "/. " + state +
			"; dd if=/dev/zero of=" + state + "/ballast bs=4k 2>/dev/null || true"), subject: "state"},
		{what: "state saved in 1970", do: savedIn(1970)},
		{what: "state saved in 2100", do: savedIn(2100)},
		{what: "another hostname", prefix: in("hostname another")},
		{what: "no GeoIP file", subject: "geo"},
		{what: "a damaged GeoIP file", do: func() { hosttest.Write(t, r.Dir, "city.mmdb", "broken") }, subject: "geo"},
	}
}

// repairedPlan reports whether the node has reported a damaged plan since some time, and has then saved a good
// one, which ends the problem.
func repairedPlan(t *testing.T, r *harness.Region, since time.Time) bool {
	t.Helper()
	damage := r.Event(t, "state_damaged")
	file, err := os.Stat(r.Path("state/plan.current"))
	return err == nil && damage.Subject == "state/plan" && damage.At.After(since) && file.ModTime().After(since)
}
