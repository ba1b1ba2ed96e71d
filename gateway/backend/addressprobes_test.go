package backend_test

import (
	"net/netip"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"meridian/gateway/backend"
)

// TestFailingAddresses checks that the addresses whose probes pass share the traffic
// evenly, and that UDP sessions leave a failing one.
func TestFailingAddresses(t *testing.T) {
	t.Parallel()
	for _, scheme := range []string{"tcp", "udp"} {
		w := newEvictionCase(t, scheme, nil)
		w.names.set("several.example", nil, "192.0.2.1", "192.0.2.2", "192.0.2.3")
		w.config.Backends[0].URL = at(t, scheme+"://several.example:7")
		w.apply()
		first := w.dial()
		for _, step := range []struct {
			failing []byte
			want    map[byte]int
			evicted bool
		}{
			{nil, map[byte]int{1: 2, 2: 2, 3: 2}, false},
			{[]byte{1}, map[byte]int{2: 3, 3: 3}, true},
			{[]byte{2, 3}, map[byte]int{1: 6}, false},
			{[]byte{1, 2, 3}, map[byte]int{1: 2, 2: 2, 3: 2}, false},
		} {
			var result backend.Probe
			for _, last := range step.failing {
				result.FailingAddresses = append(result.FailingAddresses, netip.AddrFrom4([4]byte{192, 0, 2, last}))
			}
			w.Probed(map[string]backend.Probe{"a": result})
			got := map[byte]int{}
			for range 6 {
				got[w.dial().Addr.Addr().As4()[3]]++
			}
			if diff := cmp.Diff(step.want, got); diff != "" {
				t.Errorf("%s with %v failing (-want +got):\n%s", scheme, step.failing, diff)
			}
			if why := first.Evicted(time.Now()); (why == backend.EvictedDown) != (step.evicted && scheme == "udp") {
				t.Errorf("%s with %v failing: got eviction %q for the connection to %v", scheme, step.failing, why, first.Addr)
			}
		}
	}
}
