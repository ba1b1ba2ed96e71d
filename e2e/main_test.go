//go:build linux

package e2e

import (
	"fmt"
	"net/http"
	"os"
	"runtime/debug"
	"testing"
	"time"

	"meridian/internal/testing/envtest"
	"meridian/internal/testing/hosttest"
	"meridian/internal/testing/panictest"
)

// backendEnv makes the test binary a backend that listens at its value.
const backendEnv = "MERIDIAN_E2E_BACKEND"

func TestMain(m *testing.M) {
	if address := os.Getenv(backendEnv); address != "" {
		fmt.Fprintln(os.Stderr, backend(address))
		os.Exit(1)
	}
	envtest.Clear()
	catchInteropFailures()
	collectRarely()
	os.Exit(testAll(m))
}

// collectRarely makes garbage collections rare. A collection stops all goroutines until each child
// process that is starting has reached exec, which can take seconds on a busy disk. Meanwhile, the
// servers in this process fail their health checks.
func collectRarely() {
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

// testAll builds the binary and the certificate authority, puts them first on
// PATH and runs the tests, which then do not compete with a compiler.
func testAll(m *testing.M) int {
	dir, err := os.MkdirTemp("", "e2e")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	if err := hosttest.Install(dir, "..", ""); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return panictest.Watched{Tests: m}.Run()
}
