package statefile

import (
	"log/slog"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"meridian/internal/testing/clocktest"
	"meridian/node/base/problems"
)

func TestSaveOrRetrySavesTheLatestValueOnceTheDiskWorks(t *testing.T) {
	path := t.TempDir()
	clocktest.Bubble(t, func(t *testing.T) {
		var broken atomic.Bool
		open := func() *Dir {
			d, err := Open(Options{
				Path: path, Logger: slog.New(slog.DiscardHandler), Problems: &problems.List{},
				Fault: func() error {
					if broken.Load() {
						return syscall.EIO
					}
					return nil
				},
			})
			if err != nil {
				t.Fatal(err)
			}
			return d
		}
		wantSaved := func(d *Dir, want int) {
			t.Helper()
			if got := 0; !d.Restore("count", "", JSON(&got)) || got != want {
				t.Errorf("got %d on disk, want %d", got, want)
			}
		}
		d := open()
		d.SaveOrRetry("count", 1, 100)
		broken.Store(true)
		d.SaveOrRetry("count", 2, 100)
		d.SaveOrRetry("count", 3, 100)
		time.Sleep(3*retryInterval + time.Second)
		wantSaved(d, 1)
		broken.Store(false)
		time.Sleep(retryInterval)
		wantSaved(d, 3)

		broken.Store(true)
		d.SaveOrRetry("count", 4, 100)
		broken.Store(false)
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
		d = open()
		defer d.Close()
		wantSaved(d, 4)
	})
}
