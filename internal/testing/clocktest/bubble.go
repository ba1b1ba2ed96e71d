package clocktest

import (
	"runtime"
	"testing"
	"testing/synctest"
)

// Bubble is synctest.Test on one processor. On two, timers of the bubble can
// fire at the same time on both. The race detector treats them as one goroutine
// and crashes (go.dev/issue/78156). It still finds races on one processor.
func Bubble(t *testing.T, f func(*testing.T)) {
	t.Helper()
	t.Setenv("GOMAXPROCS", "1") // panics in a parallel test, which could restore GOMAXPROCS too early for the others
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, f)
}
