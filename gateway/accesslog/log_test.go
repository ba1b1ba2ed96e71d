package accesslog

import (
	"bytes"
	"encoding/json"
	"math/bits"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"pgregory.net/rapid"

	"meridian/internal/testing/clocktest"
)

// TestSampler checks that the number of lines stays small under any load, and that
// their factors add up to the number of events.
func TestSampler(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := sampler{rate: uint64(rapid.IntRange(1, 200).Draw(t, "rate"))}
		now := time.Unix(1000, 0)
		all, sum := uint64(0), uint64(0)
		for range rapid.IntRange(1, 5).Draw(t, "seconds") {
			n := rapid.IntRange(0, 20_000).Draw(t, "requests")
			lines := uint64(0)
			all += uint64(n)
			for range n {
				if f := s.pick(now); f > 0 {
					lines++
					sum += f
				}
			}
			if lines > s.rate*uint64(bits.Len(uint(n))+1) {
				t.Fatalf("got %d lines of %d requests at rate %d", lines, n, s.rate)
			}
			if uint64(n) <= s.rate && s.factor.Load() == 1 && lines != uint64(n) {
				t.Fatalf("got %d lines of %d requests at rate %d", lines, n, s.rate)
			}
			if sum+s.skipped.Load() != all {
				t.Fatalf("the lines stand for %d of %d requests, %d are open", sum, all, s.skipped.Load())
			}
			now = now.Add(time.Second)
		}
	})
}

// TestSamplerSettles checks that a steady load yields about the configured rate.
func TestSamplerSettles(t *testing.T) {
	s := sampler{rate: 100}
	for second := range 4 {
		lines := 0
		for range 10_000 {
			if s.pick(time.Unix(int64(1000+second), 0)) > 0 {
				lines++
			}
		}
		if second > 0 && (lines < 50 || lines > 110) {
			t.Errorf("second %d: got %d lines of 10000, want about 100", second, lines)
		}
	}
}

// FuzzLogString checks that any client input yields a single line of JSON.
func FuzzLogString(f *testing.F) {
	f.Add("/a\"\\\n\x00\xff\u2028")
	f.Fuzz(func(t *testing.T, s string) {
		var back string
		line := appendString(nil, s)
		if err := json.Unmarshal(line, &back); err != nil || bytes.ContainsAny(line, "\n\r\x00") {
			t.Fatalf("%v in %q", err, line)
		}
		if want := strings.ToValidUTF8(s, "\ufffd"); len(back) < len(want) ||
			strings.ReplaceAll(back, "\ufffd", "") != strings.ReplaceAll(want, "\ufffd", "") {
			t.Fatalf("got %q of %q", back, s)
		}
	})
}

// writeCounter counts writes and lines.
type writeCounter struct{ writes, lines atomic.Int64 }

func (w *writeCounter) Write(p []byte) (int, error) {
	w.writes.Add(1)
	w.lines.Add(int64(bytes.Count(p, []byte("\n"))))
	return len(p), nil
}

// TestSampledLinesAreBatched checks that batching loses no line at any rate, and delays only sampled ones.
func TestSampledLinesAreBatched(t *testing.T) {
	for _, rate := range []int{100, 20_000} {
		clocktest.Bubble(t, func(t *testing.T) {
			var out writeCounter
			l, added := New(&out, rate), int64(0)
			l.Start()
			defer l.Stop(time.Second)
			for range 2 { // the first second begins without sampling
				out.writes.Store(0)
				for range 4 * rate {
					l.Add(time.Now(), false, func(*Line) { added++ })
					time.Sleep(time.Second / time.Duration(4*rate))
				}
			}
			if got := out.writes.Load(); got > int64(rate/5) {
				t.Errorf("rate %d: got %d writes in a second, want at most %d", rate, got, rate/5)
			}
			l.Add(time.Now(), true, func(*Line) { added++ })
			time.Sleep(time.Nanosecond)
			if got := out.lines.Load(); got != added {
				t.Errorf("rate %d: got %d lines after an error, want all %d", rate, got, added)
			}
		})
	}
}
