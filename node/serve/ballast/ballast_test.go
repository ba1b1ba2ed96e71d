package ballast

import "testing"

func TestUpdate(t *testing.T) {
	type phase struct{ seconds, rate, usedMiB, wantMiB uint64 }
	busy := phase{1, 500, 40, 32}
	for _, tt := range []struct {
		name         string
		availableMiB uint64
		phases       []phase
	}{
		{"light load", 512, []phase{{60, 499, 40, 0}}},
		{"large machine", 1 << 16, []phase{{1, 500, 40, 64}}},
		{"unknown limit", 0, []phase{{1, 500, 40, 0}}},
		{"pauses", 512, []phase{busy, {29, 0, 99, 32}, busy, {29, 0, 99, 32}, {1, 0, 99, 0}, busy}},
		{"memory runs short", 512, []phase{busy, {1, 500, 384, 32}, {1, 500, 385, 0}, {9, 500, 256, 0}, busy}},
	} {
		b, requests := New(tt.availableMiB<<20), uint64(0)
		for i, p := range tt.phases {
			b.used = func() uint64 { return p.usedMiB << 20 }
			for range p.seconds {
				requests += p.rate
				b.Update(requests)
				if got := uint64(len(b.memory) >> 20); got != p.wantMiB {
					t.Errorf("%s, phase %d: got %d MiB, want %d", tt.name, i, got, p.wantMiB)
				}
			}
		}
	}
}

func TestMemoryIsReturned(t *testing.T) {
	b := New(1 << 40)
	b.Update(busyRequests)
	busy := usedMemory()
	for range quietIntervals {
		b.Update(busyRequests)
	}
	if idle := usedMemory(); busy < maxSize || idle > maxSize/2 {
		t.Errorf("got %d bytes when busy and %d when idle, want about %d fewer when idle", busy, idle, maxSize)
	}
}
