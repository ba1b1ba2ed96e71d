//go:build linux

package kubernetes

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"meridian/internal/testing/waittest"
)

const (
	repository  = "../.."
	binaryEnv   = "MERIDIAN_BINARY" // absolute path of a statically linked build
	isolatedEnv = "E2E_ISOLATED"    // set once the test process has its own namespaces
	waitTimeout = 2 * time.Minute
)

func TestMain(m *testing.M) {
	runtime.LockOSThread() // Pdeathsig is tied to the thread that starts the child
	flag.Bool("update", false, "record the exchanges that the tests of the scaling driver and of ExternalDNS replay")
	var err error
	switch {
	case os.Args[0] == shopEntrypoint:
		err = serveShop()
	case os.Getenv(binaryEnv) == "": // every test skips itself
		m.Run()
	case os.Getenv(isolatedEnv) == "":
		err = rerunIsolated()
	default:
		if err = syscall.Mount("proc", "/proc", "proc", 0, ""); err == nil {
			syscall.Umask(0o022)
			m.Run()
		}
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func rerunIsolated() error {
	cmd := exec.Command(os.Args[0], os.Args[1:]...)
	cmd.Env = append(os.Environ(), isolatedEnv+"=1", "NO_PROXY=*")
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWPID, Unshareflags: syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL,
	}
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("running the tests in new namespaces: %w", err)
	}
	return nil
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// output runs a command and returns its standard output. An error includes both streams.
func output(cmd *exec.Cmd) (string, error) {
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s%s", cmd, err, out, &stderr)
	}
	return string(out), err
}

// pipe runs a command with the given standard input.
func pipe(input, name string, args ...string) error {
	cmd := exec.Command(name, args...)
	cmd.Stdin = strings.NewReader(input)
	_, err := output(cmd)
	return err
}

func run(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := output(exec.CommandContext(t.Context(), name, args...))
	check(t, err)
	return out
}

// startLogged starts a command whose output is appended to NAME.log among the test's artifacts.
func startLogged(t *testing.T, name string, cmd *exec.Cmd) error {
	log, err := os.OpenFile(logPath(t, name), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd.Stdout, cmd.Stderr = log, log
	if cmd.SysProcAttr != nil && cmd.SysProcAttr.Chroot != "" { // a container cannot reach the file of package panictest
		t.Cleanup(func() {
			data, _ := os.ReadFile(log.Name())
			if i := bytes.Index(data, []byte(" panicked")); i >= 0 {
				t.Errorf("%s%.4000s", name, data[i:])
			}
		})
	}
	return cmd.Start()
}

func logPath(t *testing.T, name string) string { return filepath.Join(t.ArtifactDir(), name+".log") }

func logTail(t *testing.T, name string) []byte {
	data, _ := os.ReadFile(logPath(t, name))
	return data[max(0, len(data)-2000):]
}

// startDaemon starts a program that must keep running until the test ends.
func startDaemon(t *testing.T, name string, args ...string) error {
	cmd := exec.CommandContext(t.Context(), name, args...)
	if err := startLogged(t, name, cmd); err != nil {
		return err
	}
	background(t, func() error {
		err := cmd.Wait()
		return fmt.Errorf("%s exited: %w\n%s", name, err, logTail(t, name))
	})
	return nil
}

// background runs f, which must return when the test's context ends. An error before
// then fails the test.
func background(t *testing.T, f func() error) {
	var wg sync.WaitGroup
	wg.Go(func() {
		if err := f(); err != nil && t.Context().Err() == nil {
			t.Error(err)
		}
	})
	t.Cleanup(wg.Wait)
}

// every calls f immediately and then at each interval, until it fails or ctx ends.
func every(ctx context.Context, interval time.Duration, f func() error) error {
	for tick := time.Tick(interval); ctx.Err() == nil; {
		if err := f(); err != nil {
			return err
		}
		select {
		case <-tick:
		case <-ctx.Done():
		}
	}
	return nil
}

// eventually waits until f succeeds.
func eventually(t *testing.T, f func() error) {
	t.Helper()
	var err error
	poller := waittest.Poller{Timeout: waitTimeout, Interval: 500 * time.Millisecond}
	if !poller.Poll(func() bool { err = f(); return err == nil }) {
		t.Fatalf("after %v: %v", waitTimeout, err)
	}
}
