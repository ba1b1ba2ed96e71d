package hosttest

import (
	"fmt"
	"os"
	"os/exec"
	"testing"
	"time"
)

// DelayedLink connects two namespaces with a link that has the given round-trip
// time. The device has the same name in both, and no address.
//
// The delay comes from vde's wirefilter, because not every kernel has netem. The
// whole delay is in one direction, which a round trip cannot tell from half in each:
//
//	a ─► vde_plug ─► wirefilter ─► vde_plug ─► b
//	a ◄─ vde_plug ◄─────────────── vde_plug ◄─ b
func DelayedLink(t *testing.T, a, b Namespace, device string, roundTrip time.Duration) {
	t.Helper()
	Need(t, "wirefilter", "vde_plug", "nice")
	for _, ns := range []Namespace{a, b} {
		Run(t, "ip", "-n", string(ns), "tuntap", "add", device, "mode", "tap")
		// ARP would double the first round trip. Without it, a device sends to its own
		// MAC address, so both ends have the same one.
		Run(t, "ip", "-n", string(ns), "link", "set", device, "address", "02:00:00:00:00:01", "arp", "off", "up")
	}
	ring := [][]string{
		a.Command("vde_plug", "tap://"+device),
		{"wirefilter", "--delay", fmt.Sprint(roundTrip.Milliseconds())},
		b.Command("vde_plug", "tap://"+device),
	}
	readers, writers := make([]*os.File, len(ring)), make([]*os.File, len(ring))
	for i := range ring {
		var err error
		if readers[i], writers[i], err = os.Pipe(); err != nil {
			t.Fatal(err)
		}
		defer readers[i].Close()
		defer writers[i].Close()
	}
	for i, args := range ring {
		// The highest priority keeps a busy machine from adding to the delay.
		cmd := exec.Command("nice", append([]string{"-n", "-20"}, args...)...)
		cmd.Stdin, cmd.Stdout = readers[i], writers[(i+1)%len(ring)]
		StartCommand(t, cmd)
	}
}
