//go:build linux

package harness

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"meridian/internal/testing/hosttest"
)

func TestMain(m *testing.M) { os.Exit(Main(m, Root)) }

// blockedUntil checks that wait returns after release is called, and not before.
func blockedUntil(t *testing.T, what string, wait, release func()) {
	t.Helper()
	done := make(chan struct{})
	go func() {
		defer close(done)
		wait()
	}()
	select {
	case <-done:
		t.Fatalf("%s did not wait", what)
	case <-time.After(300 * time.Millisecond):
	}
	release()
	select {
	case <-done:
	case <-time.After(StartTime):
		t.Fatalf("%s is still waiting", what)
	}
}

// TestScheduler runs two schedulers with one slot, as two processes would.
func TestScheduler(t *testing.T) {
	Parallel(t)
	dir := t.TempDir()
	first := newScheduler(dir, 1)
	var second *scheduler
	var endA func()
	blockedUntil(t, "a serial test beside another", func() { second = newScheduler(dir, 1) }, first.release)
	blockedUntil(t, "a parallel test beside a serial one", func() { endA = first.acquire("A") }, second.release)

	endSubtest := first.acquire("A/x/1")
	first.acquire("A/x/1/nested")()
	blockedUntil(t, "a second subtest", func() { first.acquire("A/y/2")() }, endSubtest)
	blockedUntil(t, "a second test", func() { second.acquire("B")() }, endA)

	second.release()
	blockedUntil(t, "a late suite", func() { newScheduler(dir, 1).release() }, first.release)
}

// TestSuitesUseScheduler finds tests that would bypass the limit on parallel tests.
func TestSuitesUseScheduler(t *testing.T) {
	Parallel(t)
	mains, _ := filepath.Glob("../*/main_test.go")
	for _, main := range append(mains, "../main_test.go") {
		if !strings.Contains(hosttest.Read(t, main), "harness.Main(") {
			continue
		}
		files, _ := filepath.Glob(filepath.Dir(main) + "/*_test.go")
		for _, file := range files {
			if strings.Contains(hosttest.Read(t, file), ".Parallel()") {
				t.Errorf("%s: got t.Parallel(), want harness.Parallel(t)", file)
			}
		}
	}
}
