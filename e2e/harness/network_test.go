//go:build linux

package harness

import (
	"testing"

	"meridian/internal/testing/hosttest"
)

// TestInternet checks the test network itself.
func TestInternet(t *testing.T) {
	Parallel(t)
	n := NewInternet(t)
	one, _ := n.Attach(t, 1)
	n.Attach(t, 2)
	pings := func() (bool, string) {
		out, err := hosttest.Attempt(t, one.Command("busybox", "ping", "-c", "1", "-W", "1", Host(2).String())...)
		return err == nil, out
	}
	hosttest.Need(t, "busybox")
	hosttest.Eventually(t, StartTime, "a way from host 1 to host 2", pings)
	n.Split(t, []int{1}, []int{2})
	if through, _ := pings(); through {
		t.Fatal("the split lets packets through")
	}
	n.Heal(t)
	hosttest.Eventually(t, StartTime, "a way after healing", pings)
}
