package demo

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"meridian/admin/api"
	"meridian/internal/testing/envtest"
	"meridian/internal/testing/leaktest"
	"meridian/internal/testing/longtest"
	"meridian/internal/testing/panictest"
	"meridian/internal/testing/sourcetest"
)

// programEnv holds the path of the executable that runs the demo's nodes.
const programEnv = "MERIDIAN_DEMO_PROGRAM"

// TestMain builds the executable, because nodes are separate processes. Fuzz workers
// skip the build, which would use up their time.
func TestMain(m *testing.M) {
	envtest.Clear()
	flag.Parse()
	if flag.Lookup("test.fuzzworker").Value.String() == "true" {
		os.Exit(m.Run())
	}
	dir, err := os.MkdirTemp("", "demo-test-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	program := filepath.Join(dir, "meridian")
	build := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", program, "meridian/cmd/meridian")
	build.Env = append(os.Environ(), "CGO_ENABLED=0", "GOEXPERIMENT=") // as make build compiled it, if it has
	if out, err := build.CombinedOutput(); err != nil {
		fmt.Fprintf(os.Stderr, "building the program: %v\n%s", err, out)
		os.Exit(1)
	}
	if err := os.Setenv(programEnv, program); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	goleak.VerifyTestMain(panictest.Watched{Tests: leaktest.Settled(m)}, goleak.Cleanup(func(code int) {
		os.RemoveAll(dir)
		os.Exit(code)
	}))
}

// builtProgram returns the path of the executable that TestMain has built.
func builtProgram(t *testing.T) string {
	t.Helper()
	sourcetest.DependOn(t, "meridian/cmd/meridian")
	return os.Getenv(programEnv)
}

// grace is added to the demo's time limits, because other tests share the machine.
// TestTimeLimit checks the limits themselves.
const grace = 2 * time.Second

// record is a writer that is safe for concurrent use.
type record struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (r *record) Write(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.b.Write(p)
}

func (r *record) String() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.b.String()
}

// run starts a demo on free ports.
func run(t *testing.T) (*Demo, *record) {
	t.Helper()
	out := &record{}
	runtime := filepath.Join(t.TempDir(), "run")
	d, err := New(Options{Runtime: runtime, Out: out, Program: []string{builtProgram(t)}})
	if err != nil {
		t.Fatal(err)
	}
	d.grace = grace
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		if err := d.Shutdown(ctx); err != nil {
			t.Errorf("shutdown: %v", err)
		}
		if _, err := os.Stat(d.dir); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("folder %s: got %v, want it removed", d.dir, err)
		}
		if err := Command(t.Context(), runtime, d.options.DNSPort, "stop", "westus2", io.Discard); !errors.Is(err, ErrNotRunning) && t.Context().Err() == nil {
			t.Errorf("stop after shutdown: got %v, want %v", err, ErrNotRunning)
		}
	})
	if err := d.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	return d, out
}

// TestDemo uses the demo as a user would, with real sockets and probes.
func TestDemo(t *testing.T) {
	d, out := run(t)
	t.Run("countries", func(t *testing.T) { checkCountries(t, d) })
	t.Run("gateway", func(t *testing.T) { checkGateway(t, d) })
	t.Run("guide", func(t *testing.T) {
		var b strings.Builder
		d.Guide(&b)
		d.Ready(&b, time.Now())
		for _, want := range []string{"dig @127.0.1.1 -p " + strconv.Itoa(d.options.DNSPort), "stop westeurope --dns-port", "service.yaml", "ready after 0.0"} {
			if !strings.Contains(b.String(), want) {
				t.Errorf("got\n%swant it to say %q", b.String(), want)
			}
		}
	})
	t.Run("second demo", func(t *testing.T) {
		_, err := newControl(d.options.Runtime, d.options.DNSPort, nil)
		if err == nil || !strings.Contains(err.Error(), "already running") {
			t.Errorf("got %v, want it to say that one runs already", err)
		}
	})
	t.Run("links", func(t *testing.T) { checkDashboardLinks(t, d) })
	order, all := api.TokenOrder{Name: "mine", Role: "viewer"}, api.ChangeOptions{Wait: api.WaitAll}
	if _, err := d.sites[0].api.AddToken(t.Context(), order, all); err != nil {
		t.Fatal(err)
	}
	t.Run("stop and start with a token", func(t *testing.T) { checkStopAndStart(t, d, out) })
	t.Run("a disabled location", func(t *testing.T) { checkDisabledSite(t, d) })
	t.Run("no refusals", func(t *testing.T) { checkNoRefusals(t, d) })
}

// checkDashboardLinks follows the links with which a dashboard suggests other nodes.
func checkDashboardLinks(t *testing.T, d *Demo) {
	c := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 10 * time.Second}
	for _, s := range d.sites {
		if page := get(t, c, hostPort(s.Addr, d.options.AdminPort), "/"); !strings.Contains(page, "main.js") {
			t.Errorf("%s: got %s, want the dashboard", s.Display, page)
		}
	}
}

// checkNoRefusals checks that no node has refused one of the demo's own requests.
func checkNoRefusals(t *testing.T, d *Demo) {
	for _, s := range d.sites {
		log, err := s.api.Audit(t.Context(), 0, 0)
		refused := slices.ContainsFunc(log.Entries, func(e api.AuditEntry) bool { return e.Outcome != "done" })
		if err != nil || refused {
			t.Errorf("%s: got %+v, %v, want no refusals", s.Display, log.Entries, err)
		}
	}
}

// checkCountries checks that each name server sends the sample clients to the nearest
// location, with a nonzero scope.
func checkCountries(t *testing.T, d *Demo) {
	want := map[string]string{
		"US": "West US 2", "CA": "West US 2", "MX": "West US 2",
		"DE": "West Europe", "FR": "West Europe", "GB": "West Europe", "SE": "West Europe", "IT": "West Europe", "ZA": "West Europe",
		"JP": "Japan East", "KR": "Japan East", "TW": "Japan East", "CN": "Japan East", "AU": "Japan East", "NZ": "Japan East",
	}
	for _, s := range d.sites {
		for _, c := range sampleClients() {
			q := question{name: profileName(serviceName), client: c.Net}
			over, err := s.queryOver("tcp", q)
			if err != nil {
				t.Fatal(err)
			}
			got, err := s.query(q)
			if err != nil || placeName(got.first()) != want[c.Code] || got.TTL != 5 || got.Scope < 1 || over.first() != got.first() {
				t.Errorf("%s at %s: got %s, ttl %d, scope %d, %v, over tcp %s; want %s, ttl 5 and a scope", c.Country, s.Display, placeName(got.first()), got.TTL, got.Scope, err, placeName(over.first()), want[c.Code])
			}
		}
	}
}

// checkGateway checks that the gateway handles its status paths and forwards all
// others.
func checkGateway(t *testing.T, d *Demo) {
	c := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 5 * time.Second}
	for _, s := range d.sites {
		for _, path := range []string{"/status-0123456789abcdef", "/status"} {
			get(t, c, s.gateway, path) // fails unless it is 200
		}
		var got sampleResponse
		if err := json.Unmarshal([]byte(get(t, c, s.gateway, "/orders/7?x=1")), &got); err != nil {
			t.Fatal(err)
		}
		if want := (sampleResponse{s.Display, "/orders/7", got.Client}); got != want || !strings.HasPrefix(got.Client, "127.") {
			t.Errorf("got %+v, want %+v with the client's address", got, want)
		}
	}
}

func get(t *testing.T, c *http.Client, address, path string) string {
	t.Helper()
	resp, err := c.Get("http://" + address + path)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Errorf("%s: got %s, %v", path, resp.Status, err)
	}
	return string(body)
}

// checkDisabledSite checks that the demo does not wait for status 200 from a disabled gateway. It also previews a
// share, which must not depend on the few networks that the demo has queried for.
func checkDisabledSite(t *testing.T, d *Demo) {
	s, all := d.sites[2], api.ChangeOptions{Wait: api.WaitAll}
	fifth := api.LocationPatch{DisableGateway: new(true), Share: "20%"}
	c, err := s.api.PatchLocation(t.Context(), string(s.ID), fifth, api.ChangeOptions{DryRun: true})
	if err != nil || c.Forecast == nil {
		t.Fatalf("got %+v and %v, want a forecast", c, err)
	}
	for _, l := range c.Forecast.Locations {
		if left := l.After / l.Before; l.ID == string(s.ID) && (left < 0.75 || left > 0.85) {
			t.Errorf("got %+v, want a fifth of the clients to move", l)
		}
	}
	for _, disabled := range []bool{true, false} {
		if _, err := s.api.PatchLocation(t.Context(), string(s.ID), api.LocationPatch{DisableGateway: &disabled}, all); err != nil {
			t.Fatal(err)
		}
		if ok, err := s.gatewayResponds(t.Context()); !ok || err != nil {
			t.Errorf("disabled %t: got %t and %v, want the gateway to count as started", disabled, ok, err)
		}
	}
}

// checkStopAndStart checks that killing and starting a node moves its clients within
// the time limit, and that the report says so.
func checkStopAndStart(t *testing.T, d *Demo, out *record) {
	tell := func(verb, location string) (string, error) {
		var b strings.Builder
		err := Command(t.Context(), d.options.Runtime, d.options.DNSPort, verb, location, &b)
		return b.String(), err
	}
	if _, err := tell("stop", "atlantis"); err == nil || !strings.Contains(err.Error(), "westeurope (West Europe)") {
		t.Errorf("unknown location: got %v, want the known ones", err)
	}
	if _, err := tell("explode", "westeurope"); err == nil || !strings.Contains(err.Error(), "404") {
		t.Errorf("unknown verb: got %v, want 404", err)
	}
	if text, err := tell("start", "westeurope"); err != nil || !strings.Contains(text, "already") {
		t.Errorf("start of what runs: got %q, %v, want it to say so", text, err)
	}
	for _, step := range []struct{ verb, location, want string }{
		{"stop", "West Europe", "its usual clients (DE FR GB SE IT ZA) now get West US 2 (DE FR GB SE IT), Japan East (ZA); all servers agree"},
		{"start", "westeurope", "now get West Europe (DE FR GB SE IT ZA); all servers agree"},
	} {
		start := time.Now()
		text, err := tell(step.verb, step.location)
		if err != nil || !strings.Contains(text, step.want) || !strings.Contains(text, "measured  at most") {
			t.Errorf("%s: got error %v and\n%swant it to say %q", step.verb, err, text, step.want)
		}
		if took, limit := time.Since(start), (&failover{action: step.verb}).limit()+answerDelay+grace; took > limit {
			t.Errorf("%s: got a report after %v, want it within %v", step.verb, took, limit)
		}
	}
	bounded, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	printed := func() (bool, error) {
		text := out.String()
		return strings.Contains(text, "is down") && strings.Contains(text, "is up"), nil
	}
	if err := poll(bounded, 10*time.Millisecond, printed); err != nil {
		t.Errorf("the demo told\n%swant the verdicts", out.String())
	}
}

// TestTour runs the whole tour without pauses.
func TestTour(t *testing.T) {
	longtest.MarkUnlessRace(t)
	d, out := run(t)
	if err := d.Tour(t.Context()); err != nil {
		t.Errorf("got %v", err)
	}
	text := out.String()
	for _, want := range []string{
		"South Africa", "networks, on every name server", "stop West Europe: killed process", "start West Europe: started process",
		"disable West US 2, sent to the node in West Europe", "enable West US 2, sent to the node in Japan East", "the drill ends automatically at",
		"disableGateway: true", "difference: plan 2 replaces 1", "An invalid service.yaml is rejected",
		"disable West Europe, sent to the node in Japan East", "enable West Europe, sent to the node in West US 2", "all checks passed",
		" 0 NXDOMAIN, 0 SERVFAIL, 0 other errors, 0 empty, 0 unanswered",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the tour does not say %q", want)
		}
	}
	if n := strings.Count(text, "from clients that never repeat their DNS lookup: 0 failed"); n != 3 {
		t.Errorf("got %d steps under load without a failure, want 3", n)
	}
	if t.Failed() {
		t.Log(text)
	}
}

// TestOrphans checks that the nodes exit when the demo is killed.
func TestOrphans(t *testing.T) {
	out := &record{}
	cmd := exec.Command(builtProgram(t), "demo", "--dns-port", "0", "--gateway-port", "0", "--admin-port", "0")
	cmd.Env = append(os.Environ(), "XDG_RUNTIME_DIR="+t.TempDir(), "TMPDIR="+t.TempDir())
	cmd.Stdout, cmd.Stderr = out, out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	bounded, cancel := context.WithTimeout(t.Context(), readyTimeout+10*time.Second)
	defer cancel()
	err := poll(bounded, 20*time.Millisecond, func() (bool, error) { return strings.Contains(out.String(), "ready after"), nil })
	if kill := cmd.Process.Kill(); err != nil || kill != nil {
		t.Errorf("got %v, %v and\n%s", err, kill, out)
	}
	_ = cmd.Wait() // it was killed
	servers := regexp.MustCompile(`dns (127\.0\.[123]\.1:\d+)`).FindAllStringSubmatch(out.String(), -1)
	if len(servers) != len(places()) {
		t.Fatalf("got %d name servers in\n%s", len(servers), out)
	}
	for _, s := range servers {
		err := poll(bounded, 20*time.Millisecond, func() (bool, error) {
			conn, err := net.DialTimeout("tcp", s[1], time.Second)
			if served := err == nil; served {
				return false, conn.Close()
			}
			return true, nil
		})
		if err != nil {
			t.Errorf("%s still serves after the demo was killed: %v", s[1], err)
		}
	}
}
