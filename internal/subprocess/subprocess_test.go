package subprocess

import (
	"bufio"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"meridian/internal/testing/leaktest"
)

// starter is set in the environment of a copy of this test that starts a
// program and waits to be killed; it is the program's log.
const starter = "SUBPROCESS_TEST_LOG"

func TestMain(m *testing.M) {
	if log := os.Getenv(starter); log != "" {
		p, err := Start(Program{Run: []string{"/bin/sh", "-c", "trap '' TERM HUP; while :; do sleep 1; done"}, Log: log})
		if err != nil {
			panic(err)
		}
		println(p.Pid())
		select {}
	}
	goleak.VerifyTestMain(leaktest.Settled(m))
}

// shell starts a script, which is killed at the end of the test.
func shell(t *testing.T, script string, env ...string) *Process {
	t.Helper()
	p, err := Start(Program{Run: []string{"/bin/sh", "-c", script}, Env: env, Log: filepath.Join(t.TempDir(), "log")})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = p.Signal(syscall.SIGKILL)
		<-p.Ended()
	})
	return p
}

// within fails the test if a process does not end soon.
func within(t *testing.T, p *Process, what string) {
	t.Helper()
	select {
	case <-p.Ended():
	case <-time.After(10 * time.Second):
		t.Fatal(what)
	}
}

func TestFailure(t *testing.T) {
	p := shell(t, `echo "no such port: $PORT" >&2; exit 3`, "PORT=x")
	within(t, p, "it runs on")
	if text := p.Failure().Error(); !strings.Contains(text, "exit status 3") || !strings.Contains(text, "no such port: x") {
		t.Errorf("got %q, want the status and the end of the log", text)
	}
	if err := p.Signal(syscall.SIGTERM); err != nil {
		t.Errorf("a signal after the end: got %v, want nothing done", err)
	}
	if _, err := Start(Program{Run: []string{"/no/such/program"}, Log: p.log}); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a program that is missing: got %v, want that it does not exist", err)
	}
}

// TestLongLog: of a long log the end is shown, and no more.
func TestLongLog(t *testing.T) {
	p := shell(t, `head -c 100000 /dev/zero | tr '\0' x; echo; echo last words`)
	within(t, p, "it runs on")
	if text := p.Failure().Error(); !strings.HasSuffix(text, "x\nlast words") || len(text) > 2*lastWords {
		t.Errorf("got %d octets that end in %q, want the last %d of the log", len(text), text[max(0, len(text)-30):], lastWords)
	}
}

// TestSignalReachesAll: a signal reaches what a script has started too.
func TestSignalReachesAll(t *testing.T) {
	p := shell(t, "sleep 1000; true")
	if err := p.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	within(t, p, "it runs on after SIGTERM")
	tick, late := time.NewTicker(10*time.Millisecond), time.After(10*time.Second)
	defer tick.Stop()
	for !errors.Is(syscall.Kill(-p.Pid(), 0), syscall.ESRCH) { // orphans are there until somebody has waited for them
		select {
		case <-tick.C:
		case <-late:
			t.Fatal("somebody of the group is left")
		}
	}
}

// TestInputEnds: a program notices by its input that its starter is gone.
func TestInputEnds(t *testing.T) {
	p := shell(t, "cat")
	if err := p.input.Close(); err != nil { // as the end of this process would
		t.Fatal(err)
	}
	within(t, p, "it runs on although its input has ended")
}

func TestSupervisorIsNotInherited(t *testing.T) {
	t.Setenv("NOTIFY_SOCKET", "/run/systemd/notify")
	t.Setenv("SUBPROCESS_TEST_OTHER", "kept")
	p := shell(t, `echo "[$NOTIFY_SOCKET] [$SUBPROCESS_TEST_OTHER]"`)
	within(t, p, "it runs on")
	if text := tail(p.log); text != "[] [kept]" {
		t.Errorf("got %q, want every variable but that of the supervisor", text)
	}
}

// TestStarterKilled: who is killed takes its programs with it, and until they
// have ended nobody else writes their log.
func TestStarterKilled(t *testing.T) {
	log := filepath.Join(t.TempDir(), "log")
	other := exec.Command(os.Args[0])
	other.Env = append(os.Environ(), starter+"="+log)
	says, err := other.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := other.Start(); err != nil {
		t.Fatal(err)
	}
	line, err := bufio.NewReader(says).ReadString('\n')
	pid, bad := strconv.Atoi(strings.TrimSpace(line))
	if err != nil || bad != nil {
		t.Fatalf("got %q, %v; want the number of a process", line, err)
	}
	next := Program{Run: []string{"/bin/sh", "-c", "exit 0"}, Log: log}
	if _, err := Start(next); !errors.Is(err, ErrHeld) {
		t.Errorf("while it runs: got %v, want %v", err, ErrHeld)
	}
	if err := other.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = other.Wait() // killed
	for end := time.Now().Add(10 * time.Second); ; {
		p, err := Start(next)
		if err == nil {
			<-p.Ended()
			break
		}
		if !errors.Is(err, ErrHeld) || time.Now().After(end) {
			_ = syscall.Kill(-pid, syscall.SIGKILL)
			t.Fatalf("after its starter was killed: got %v, want its log free", err)
		}
		runtime.Gosched()
	}
}
