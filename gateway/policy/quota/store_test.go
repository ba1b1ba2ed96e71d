package quota

import (
	"bytes"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func TestWindows(t *testing.T) {
	now := time.Date(2028, 2, 29, 20, 30, 15, 0, time.UTC).In(time.FixedZone("", 9*3600))
	for _, test := range []struct {
		window Window
		want   string
	}{
		{Every(300, time.Time{}, now), "2028-02-29 20:30:00 5m0s"},
		{Every(300, now.Add(-301*time.Second), now), "2028-02-29 20:30:14 5m0s"},
		{Every(300, now.Add(time.Second), now), "2028-02-29 20:25:16 5m0s"},
		{Every(0, now, now), "0001-01-01 00:00:00 0s"},
		{Calendar("Hourly", now), "2028-02-29 20:00:00 1h0m0s"},
		{Calendar("Daily", now), "2028-02-29 00:00:00 24h0m0s"},
		{Calendar("Weekly", now), "2028-02-28 00:00:00 168h0m0s"},
		{Calendar("Monthly", now), "2028-02-01 00:00:00 696h0m0s"},
		{Calendar("Yearly", now), "2028-01-01 00:00:00 8784h0m0s"},
	} {
		w := test.window
		if got := w.Start.UTC().Format(time.DateTime) + " " + w.End.Sub(w.Start).String(); got != test.want {
			t.Errorf("got %s, want %s", got, test.want)
		}
	}
}

func snapshot(s *Store) []byte {
	data, _ := s.Since(0)
	return data
}

func mustMerge(t *testing.T, s *Store, data []byte) {
	t.Helper()
	if err := s.Merge(data, time.Now()); err != nil {
		t.Fatal(err)
	}
}

func TestOneNodeIsExact(t *testing.T) {
	s, id := New("a", time.Now()), Window{}.ID("secret-key")
	var admitted atomic.Int64
	var clients sync.WaitGroup
	for range 200 {
		clients.Go(func() {
			if s.Take(id, 3, 100) {
				admitted.Add(1)
			}
		})
	}
	clients.Wait()
	if admitted.Load() != 33 {
		t.Errorf("got %d admitted, want 33", admitted.Load())
	}
	if bytes.Contains(snapshot(s), []byte("secret-key")) {
		t.Error("the key is stored in plain text")
	}
}

// Messages are lost, repeated and reordered, and nodes restart.
func TestConvergence(t *testing.T) {
	for seed := range uint64(50) {
		random, now, id := rand.New(rand.NewPCG(seed, 0)), time.Now(), Window{}.ID("k")
		nodes := []*Store{New("0", now), New("1", now), New("2", now)}
		var messages [][]byte
		const calls = 200
		for range calls {
			i := random.IntN(len(nodes))
			nodes[i].Add(id, 1, 1000)
			messages = append(messages, nodes[i].Recent(), snapshot(nodes[i]))
			if random.IntN(10) == 0 { // the clock may also have been set back
				nodes[i] = New(strconv.Itoa(i), now.Add(time.Duration(random.IntN(1000))*time.Second))
				mustMerge(t, nodes[i], messages[len(messages)-1])
			}
			mustMerge(t, nodes[random.IntN(len(nodes))], messages[random.IntN(len(messages))])
		}
		for _, to := range nodes {
			for _, from := range nodes {
				mustMerge(t, to, snapshot(from))
			}
			if to.Used(id) != calls || to.Shares() != len(nodes) {
				t.Fatalf("seed %d: got %d calls in %d shares, want %d in %d", seed, to.Used(id), to.Shares(), calls, len(nodes))
			}
		}
	}
}

func TestCountingBeforePeersAreHeard(t *testing.T) {
	id, crashed, restarted := Window{}.ID("k"), New("a", time.Now()), New("a", time.Now().Add(time.Second))
	crashed.Add(id, 10, 100)
	mustMerge(t, restarted, snapshot(crashed))
	crashed.Add(id, 5, 100) // only a peer remembers these
	restarted.Add(id, 2, 100)
	mustMerge(t, restarted, snapshot(crashed))
	if got := restarted.Used(id); got != 17 {
		t.Errorf("got %d, want 17", got)
	}
}

func TestOnlyChangesAreSentAndWindowsExpire(t *testing.T) {
	now := time.Now()
	s, peer := New("a", now), New("b", now)
	s.Add(Calendar("Hourly", now).ID("k"), 1, 10)
	_, version := s.Since(0)
	s.Recent()
	s.Add(Window{}.ID("k"), 1, 10)
	changes, _ := s.Since(version)
	mustMerge(t, peer, changes)
	mustMerge(t, peer, s.Recent())
	s.Expire(now.Add(2 * time.Hour))
	if peer.Shares() != 1 || s.Shares() != 1 {
		t.Errorf("got %d counters sent and %d kept, want 1 and 1", peer.Shares(), s.Shares())
	}
}

func TestFloodKeepsExhaustedKeys(t *testing.T) {
	s, exhausted := New("a", time.Now()), Window{}.ID("exhausted")
	s.Add(exhausted, 10, 10)
	for i := range 3 * sharesPerShard {
		id := Window{}.ID(strconv.Itoa(i))
		id.hash[0] = exhausted.hash[0] // the same shard
		s.Add(id, 500, 1_000_000)
	}
	if s.Shares() != sharesPerShard || s.Used(exhausted) != 10 {
		t.Errorf("got %d shares and a usage of %d, want %d and 10", s.Shares(), s.Used(exhausted), sharesPerShard)
	}
	largest := appendCounter(nil, ID{end: MaxValue}, MaxValue, []share{{1, MaxValue, MaxValue, MaxValue}})
	if size := len(largest) * MaxShares; size >= 16<<20 {
		t.Errorf("a full store takes %d bytes, want less than 16 MiB", size)
	}
}

func FuzzMerge(f *testing.F) {
	s := New("a", time.Now())
	s.Add(Window{}.ID("k"), 1, 10)
	f.Add(snapshot(s))
	f.Add(snapshot(s)[:20])
	f.Fuzz(func(t *testing.T, data []byte) {
		s := New("a", time.Now())
		_ = s.Merge(data, time.Now())
		version := s.Version()
		if mustMerge(t, s, snapshot(s)); s.Version() != version {
			t.Error("merging a store with itself changed it")
		}
	})
}
