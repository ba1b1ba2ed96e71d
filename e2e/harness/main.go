//go:build linux

package harness

import (
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"runtime/debug"
	"strconv"
	"testing"
	"time"

	"meridian/internal/testing/envtest"
	"meridian/internal/testing/hosttest"
	"meridian/internal/testing/panictest"
	"meridian/internal/testing/waittest"
)

// BackendEnv makes the test binary a backend that listens at its value.
const BackendEnv = "MERIDIAN_E2E_BACKEND"

// Root is the folder of the module, as seen from a suite below e2e.
const Root = "../.."

// These variables are set for suites that run together.
const (
	sharedEnv = "E2E_SHARED" // a new directory for their programs and locks
	suitesEnv = "E2E_SUITES" // their number
)

// Main runs a suite with meridian and pebble first on PATH, and returns its exit code. root is the
// folder of the module. MERIDIAN_BINARY selects an existing build.
func Main(m *testing.M, root string) int {
	if address := os.Getenv(BackendEnv); address != "" {
		return fail(backend(address))
	}
	binary := os.Getenv("MERIDIAN_BINARY")
	envtest.Clear()
	CollectRarely()

	var err error
	dir := os.Getenv(sharedEnv)
	if dir != "" {
		err = joinSuites(dir)
	} else {
		dir, err = os.MkdirTemp("", "e2e")
		defer os.RemoveAll(dir)
	}
	if err != nil {
		return fail(err)
	}
	if err := installOnce(dir, root, binary); err != nil {
		return fail(err)
	}
	return panictest.Watched{Tests: m}.Run()
}

func fail(err error) int {
	fmt.Fprintln(os.Stderr, err)
	return 1
}

// joinSuites moves the limit of -parallel from the testing package to a scheduler. With both limits,
// tests that wait for a slot could block the subtests of those that have one.
func joinSuites(dir string) error {
	if err := awaitSuites(dir); err != nil {
		return err
	}
	flag.Parse()
	limit := flag.Lookup("test.parallel").Value.(flag.Getter)
	schedule = newScheduler(dir, limit.Get().(int))
	return limit.Set("100000")
}

// awaitSuites waits until all suites have started, so that no test competes with the linker. A timeout
// is not an error, because the scheduler runs a late suite after the others.
func awaitSuites(dir string) error {
	if _, err := os.MkdirTemp(dir, "started-"); err != nil {
		return err
	}
	want, _ := strconv.Atoi(os.Getenv(suitesEnv)) // 0 if it is not set
	waittest.Poller{Timeout: 2 * time.Minute, Interval: 100 * time.Millisecond}.Poll(func() bool {
		started, _ := filepath.Glob(filepath.Join(dir, "started-*"))
		return len(started) >= want
	})
	return nil
}

// installOnce builds the programs in dir unless another suite has, and puts them on PATH.
func installOnce(dir, root, binary string) error {
	marker := filepath.Join(dir, "installed")
	if _, err := os.Stat(marker); err == nil {
		return hosttest.PrependPath(dir)
	}
	if err := hosttest.Install(dir, root, binary); err != nil {
		return err
	}
	return os.WriteFile(marker, nil, 0o600)
}

// CollectRarely makes garbage collections rare. A collection stops all goroutines until each child
// process that is starting has reached exec, which can take seconds on a busy disk. Meanwhile, the
// servers in this process fail their health checks.
func CollectRarely() {
	debug.SetGCPercent(2000)
	debug.SetMemoryLimit(1 << 30)
}

// backend responds 200 to every request, with the path in a header, until it is
// killed.
func backend(address string) error {
	s := &http.Server{
		Addr: address, ReadHeaderTimeout: 5 * time.Second,
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Backend-Path", r.URL.Path)
			fmt.Fprintln(w, "ok")
		}),
	}
	return s.ListenAndServe()
}
