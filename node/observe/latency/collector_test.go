package latency

import (
	"bytes"
	"net/netip"
	"testing"
	"time"

	"meridian/gateway/sampling"
	"meridian/internal/testing/clocktest"
)

func TestCollectorMeasuring(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		c := NewCollector("westus2")
		if c.Measuring() {
			t.Error("a node without a gateway is measuring")
		}
		c.SetEnabled(true)
		for _, step := range []struct {
			name                    string
			wait                    time.Duration
			direct, proxied, probes int
			want                    bool
		}{
			{name: "no clients yet", want: true},
			{name: "only probes", probes: 1000, want: true},
			{name: "one stray proxy", proxied: 1, want: true},
			{name: "behind a load balancer", direct: 2, proxied: 1000},
			{name: "idle for a few minutes", wait: 10 * time.Minute},
			{name: "some direct clients", direct: 200, proxied: 800, want: true},
			{name: "behind a load balancer again", wait: time.Hour, proxied: 20},
			{name: "idle for a long time", wait: time.Hour, want: true},
		} {
			time.Sleep(step.wait)
			for range step.direct {
				c.Record(netip.MustParseAddr("192.0.2.1"), time.Millisecond)
			}
			for range step.proxied {
				c.Skip(sampling.Proxy)
			}
			for range step.probes {
				c.Skip(sampling.Probe)
			}
			if got := c.Measuring(); got != step.want {
				t.Errorf("%s: got %v, want %v", step.name, got, step.want)
			}
		}
	})
}

func TestCollectorKeepsOnlyNetworks(t *testing.T) {
	for _, pair := range [][2]string{{"192.0.2.1", "::ffff:192.0.2.254"}, {"2001:db8:1::1", "2001:db8:1:ffff::2"}} {
		var encoded [2][]byte
		for i, text := range pair {
			c, a := NewCollector("westus2"), netip.MustParseAddr(text)
			c.Record(a, time.Millisecond)
			c.RecordResolver(a, a)
			batch := c.Take()
			if batch.Len() == 0 || c.Take().Len() != 0 {
				t.Fatalf("%s: the samples must be in the first batch, and only there", a)
			}
			var err error
			if encoded[i], err = batch.MarshalBinary(); err != nil {
				t.Fatal(err)
			}
		}
		if !bytes.Equal(encoded[0], encoded[1]) {
			t.Errorf("the batches of %s and %s differ", pair[0], pair[1])
		}
	}
}

func TestCollectorCountsDroppedSamples(t *testing.T) {
	c := NewCollector("westus2")
	for i := 0; c.dropped.Load() == 0; i++ {
		if i == 1_000_000 {
			t.Fatal("kept a million networks")
		}
		c.Record(netip.AddrFrom4([4]byte{byte(1 + i>>16), byte(i >> 8), byte(i), 1}), time.Millisecond)
	}
}

func BenchmarkCollectorRecord(b *testing.B) {
	c := NewCollector("westus2")
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		if i%50_000 == 0 {
			c.Take()
		}
		c.Record(netip.AddrFrom4([4]byte{11, byte(i>>8) % 32, byte(i), 1}), time.Millisecond)
	}
}

// TestFloodWithProxyHeadersDoesNotStopExploration has one client send a header such as
// Via on many connections, while the other clients connect directly.
func TestFloodWithProxyHeadersDoesNotStopExploration(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		c := NewCollector("westus2")
		c.SetEnabled(true)
		for minute := range 60 {
			for i := range 10 {
				if minute < 30 { // afterwards, all clients come through a proxy
					c.Record(netip.AddrFrom4([4]byte{20, byte(minute), byte(i), 1}), time.Millisecond)
				}
			}
			for range 1000 {
				c.Skip(sampling.Proxy)
			}
			if got := c.Measuring(); minute > 0 && minute < 30 && !got || minute > 45 && got {
				t.Fatalf("minute %d: got %v", minute, got)
			}
			time.Sleep(time.Minute)
		}
	})
}
