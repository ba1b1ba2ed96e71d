package externaldns

import (
	"testing"
	"time"
)

func TestResourcesWithOneNameDoNotAlternate(t *testing.T) {
	all, now := sources{}, time.Now()
	for i, step := range []struct {
		after    time.Duration
		resource string
		ttl      int64
		want     string
	}{
		{0, "main", 10, "10"},
		{time.Minute, "acme", 0, "10"},
		{time.Minute, "second", 20, "10"},
		{time.Minute, "main", 15, "15"},
		{sourceMemory + time.Second, "second", 20, "20"},
		{time.Minute, "second", 0, ""},
	} {
		now = now.Add(step.after)
		records := []record{{TTL: step.ttl, Labels: map[string]string{"resource": step.resource}}}
		all.expire(map[string][]record{"shop": records}, now)
		if got := all.choose("shop", records, now)["ttl"]; got != step.want {
			t.Errorf("step %d: got the TTL %q, want %q", i, got, step.want)
		}
	}
}
