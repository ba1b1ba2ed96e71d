package filewatch

import (
	"context"
	"crypto/sha256"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"meridian/internal/testing/clocktest"
	"meridian/internal/testing/waittest"
)

// TestFilesAreWatched checks that every way of changing a file is reported, once per burst.
func TestFilesAreWatched(t *testing.T) {
	put := func(t *testing.T, name, text string) {
		t.Helper()
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	link := func(t *testing.T, to, name string) {
		t.Helper()
		if err := os.Symlink(to, name); err != nil {
			t.Fatal(err)
		}
	}
	swap := func(t *testing.T, to, name string) {
		t.Helper()
		link(t, to, name+".tmp")
		if err := os.Rename(name+".tmp", name); err != nil {
			t.Fatal(err)
		}
	}
	tests := []struct {
		name  string
		files []string
		make  func(*testing.T, string) // before watching
		act   func(*testing.T, string)
		want  int64
	}{
		{"written", []string{"a"}, nil, func(t *testing.T, d string) { put(t, d+"/a", "new") }, 1},
		{"renamed over", []string{"a"}, nil, func(t *testing.T, d string) {
			put(t, d+"/b", "new")
			if err := os.Rename(d+"/b", d+"/a"); err != nil {
				t.Fatal(err)
			}
		}, 1},
		{"removed", []string{"a"}, nil, func(t *testing.T, d string) { _ = os.Remove(d + "/a") }, 1},
		{"in a folder below", []string{"a", "sub/b"}, func(t *testing.T, d string) { put(t, d+"/sub/b", "old") }, func(t *testing.T, d string) { put(t, d+"/sub/b", "new") }, 1},
		{"ConfigMap", []string{"map/a"}, func(t *testing.T, d string) {
			put(t, d+"/map/..1/a", "old")
			put(t, d+"/map/..2/a", "new")
			link(t, "..1", d+"/map/..data")
			link(t, "..data/a", d+"/map/a")
		}, func(t *testing.T, d string) { swap(t, "..2", d+"/map/..data") }, 1},
		{"link to another folder", []string{"a2"}, func(t *testing.T, d string) {
			put(t, d+"/far/a", "old")
			link(t, "far/a", d+"/a2")
		}, func(t *testing.T, d string) { put(t, d+"/far/a", "new") }, 1},
		{"a folder that comes later", []string{"late/a"}, nil, func(t *testing.T, d string) { put(t, d+"/late/a", "new") }, 1},
		{"link to a folder", []string{"current/a"}, func(t *testing.T, d string) {
			put(t, d+"/r1/a", "old")
			put(t, d+"/r2/a", "new")
			link(t, "r1", d+"/current")
		}, func(t *testing.T, d string) { swap(t, "r2", d+"/current") }, 1},
		{"burst", []string{"a"}, nil, func(t *testing.T, d string) {
			for i := range 50 {
				put(t, d+"/a", string(rune('a'+i)))
			}
		}, 1},
		{"same size and modification time", []string{"a"}, nil, func(t *testing.T, d string) {
			info, err := os.Stat(d + "/a")
			if err != nil {
				t.Fatal(err)
			}
			put(t, d+"/a", "new")
			if err := os.Chtimes(d+"/a", info.ModTime(), info.ModTime()); err != nil {
				t.Fatal(err)
			}
		}, 1},
		{"new match of a pattern", []string{"a", "teams/*"}, nil, func(t *testing.T, d string) {
			put(t, d+"/teams/b", "new")
		}, 1},
		{"written slowly", []string{"a"}, nil, func(t *testing.T, d string) {
			for i := range 50 {
				put(t, d+"/a", strings.Repeat("x", i))
				time.Sleep(settleTime - time.Millisecond)
			}
		}, 1},
		{"touched", []string{"a"}, nil, func(t *testing.T, d string) { put(t, d+"/a", "old") }, 0},
		{"another file", []string{"a"}, nil, func(t *testing.T, d string) { put(t, d+"/other", "new") }, 0},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			put(t, dir+"/a", "old")
			if tt.make != nil {
				tt.make(t, dir)
			}
			awaitLaterFileTime(t)
			files := func() (names []string) {
				for _, pattern := range tt.files {
					matches, _ := filepath.Glob(filepath.Join(dir, pattern))
					names = append(names, matches...)
				}
				return names
			}
			clocktest.Bubble(t, func(t *testing.T) {
				var notified atomic.Int64
				w := New(files, func() { notified.Add(1) })
				synctest.Wait()
				if got := notified.Swap(0); got != 1 {
					t.Errorf("at the start: got %d calls, want 1", got)
				}
				tt.act(t, dir)
				for _, pause := range []time.Duration{time.Second, time.Minute} {
					time.Sleep(pause)
					if got := notified.Load(); got != tt.want {
						t.Errorf("after %v: got %d calls, want %d", pause, got, tt.want)
					}
				}
				if err := w.Close(t.Context()); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

// awaitLaterFileTime waits for the next tick of the clock from which files get their times.
func awaitLaterFileTime(t *testing.T) {
	name := filepath.Join(t.TempDir(), "clock")
	touch := func() [sha256.Size]byte {
		if err := os.WriteFile(name, []byte("x"), 0o600); err != nil {
			t.Fatal(err)
		}
		return Stamp([]string{name})
	}
	before := touch()
	wait(t, "file times advance", func() bool { return touch() != before })
}

// TestChangeWithSameStamp covers file systems that cache attributes or have coarse times.
func TestChangeWithSameStamp(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		var content, notified atomic.Int32
		w := start(&Watcher{
			files:   func() []string { return nil },
			digest:  func([]string) [sha256.Size]byte { return [sha256.Size]byte{byte(content.Load())} },
			changed: func() { notified.Add(1) },
		})
		synctest.Wait()
		content.Store(1)
		time.Sleep(6 * time.Second)
		if err := w.Close(t.Context()); err != nil || notified.Load() != 1 {
			t.Errorf("got %d calls and %v, want 1 call", notified.Load(), err)
		}
	})
}

// BenchmarkIdle reports the share of a CPU core that watching 5,000 unchanged files takes.
func BenchmarkIdle(b *testing.B) {
	dir, names := b.TempDir(), make([]string, 5000)
	for i := range names {
		names[i] = filepath.Join(dir, strconv.Itoa(i))
		if err := os.WriteFile(names[i], make([]byte, 1000), 0o600); err != nil {
			b.Fatal(err)
		}
	}
	for b.Loop() {
		for range rereadPolls + 1 {
			Stamp(names)
		}
		Digest(names)
	}
	period := rereadPolls * pollInterval(len(names))
	b.ReportMetric(100*b.Elapsed().Seconds()/float64(b.N)/period.Seconds(), "%core")
}

// TestChangeDuringNotification checks that a write during the callback is not lost.
func TestChangeDuringNotification(t *testing.T) {
	name := filepath.Join(t.TempDir(), "a")
	var notified atomic.Int64
	var last atomic.Value
	w := New(func() []string { return []string{name} }, func() {
		data, _ := os.ReadFile(name)
		last.Store(string(data))
		if notified.Add(1) == 1 {
			_ = os.WriteFile(name, []byte("second"), 0o600)
		}
	})
	wait(t, "the second content is reported", func() bool { return last.Load() == "second" })
	if err := w.Close(t.Context()); err != nil {
		t.Error(err)
	}
}

// TestCloseDoesNotWaitForFiles checks that a hung scan does not block Close.
func TestCloseDoesNotWaitForFiles(t *testing.T) {
	hangs, release := make(chan struct{}), make(chan struct{})
	w := New(func() []string { return nil }, func() {
		close(hangs)
		<-release
	})
	<-hangs
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if err := w.Close(ended); !errors.Is(err, context.Canceled) {
		t.Errorf("close while a look hangs: got %v, want %v", err, context.Canceled)
	}
	close(release)
	<-w.done
}

// TestLateChangeIsReported checks that a change at the very end of one scan is reported by the
// next.
func TestLateChangeIsReported(t *testing.T) {
	file := filepath.Join(t.TempDir(), "a")
	put := func(text string) {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Error(err)
		}
	}
	put("old")
	notified := make(chan string, 8)
	var notifying, late atomic.Bool
	files := func() []string {
		if notifying.CompareAndSwap(true, false) && late.CompareAndSwap(false, true) {
			put("late") // the first time that files are listed after a change was reported
		}
		return []string{file}
	}
	changed := func() {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Error(err)
		}
		notifying.Store(true)
		notified <- string(text)
	}
	w := New(files, changed)
	defer func() {
		if err := w.Close(t.Context()); err != nil {
			t.Error(err)
		}
	}()
	for _, want := range []string{"old", "late"} {
		select {
		case got := <-notified:
			if got != want {
				t.Errorf("notified of %q, want %q", got, want)
			}
		case <-time.After(patience):
			t.Fatalf("never notified of %q", want)
		}
	}
}

// patience is how long a test waits for what must happen soon.
const patience = 15 * time.Second

var wait = waittest.Poller{Timeout: patience, Interval: 10 * time.Millisecond}.Until
