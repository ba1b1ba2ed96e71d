package membudget

import (
	"bytes"
	"context"
	"errors"
	"io"
	"sync"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"meridian/internal/testing/clocktest"
)

const mib = 1 << 20

func open(t *testing.T, b *Budget, reserve int) *Account {
	t.Helper()
	a := b.Open(t.Context())
	if err := a.Reserve(reserve); err != nil {
		t.Fatal(err)
	}
	return &a
}

func wantEmpty(t *testing.T, b *Budget) {
	t.Helper()
	if s := b.Stats(); s.Used != 0 || s.Waiting != 0 || b.receiving != 0 || b.optional != 0 || b.favored != nil || len(b.transfers) != 0 {
		t.Errorf("got %+v, %d bytes of incomplete bodies and %d transfers, want an empty budget", s, b.receiving, len(b.transfers))
	}
}

func TestWaiting(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		b := New(8 * mib)
		full, small := open(t, b, 8*mib+Allowance), open(t, b, Allowance)
		began := time.Now()
		if err := small.Reserve(mib); !errors.Is(err, ErrExhausted) || time.Since(began) != MaxWait {
			t.Errorf("got %v after %v, want ErrExhausted after %v", err, time.Since(began), MaxWait)
		}
		if err := small.Reserve(100); err != nil {
			t.Errorf("reserving memory for an error response: %v", err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if gone := b.Open(ctx); gone.Reserve(mib) == nil || gone.Waited() != time.Second {
			t.Errorf("a cancelled request waited for %v, want 1s and an error", gone.Waited())
		}
		time.AfterFunc(time.Second, full.Close)
		next := open(t, b, mib)
		if err := next.Reserve(8 * mib); !errors.Is(err, ErrTooLarge) || next.Waited() != time.Second {
			t.Errorf("got %v after %v, want ErrTooLarge after 1s", err, next.Waited())
		}
		next.Close()
		small.Close()
		wantEmpty(t, b)
	})
}

func TestDeadlockFailsTheYoungest(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		b := New(8 * mib)
		accounts := []*Account{open(t, b, 2*mib), open(t, b, 2*mib), open(t, b, 2*mib), open(t, b, 2*mib)}
		var all sync.WaitGroup
		for i, a := range accounts {
			all.Go(func() {
				defer a.Close()
				if err := a.Reserve(mib); (err != nil) != (i == 3) || a.Waited() != 0 {
					t.Errorf("account %d: got %v after %v, want only the last to fail and none to wait", i, err, a.Waited())
				}
			})
		}
		all.Wait()
		wantEmpty(t, b)
	})
}

// pacedReader pauses before each read.
type pacedReader struct {
	io.Reader
	pause time.Duration
}

func (r pacedReader) Read(p []byte) (int, error) {
	<-time.After(r.pause)
	return r.Reader.Read(p)
}

// The bodies together are larger than the budget, and arrive at the same pace.
func TestConcurrentUploadsAllComplete(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		b, body := New(8*mib), bytes.Repeat([]byte("0123456789"), 100_000)
		var all sync.WaitGroup
		for range 30 {
			all.Go(func() {
				a := b.Open(t.Context())
				defer a.Close()
				got, err := a.ReadAll(pacedReader{bytes.NewReader(body), time.Millisecond}, 2*mib)
				if s := b.Stats(); err != nil || !bytes.Equal(got, body) || s.Used > s.Limit {
					t.Errorf("got %d bytes, %v and %+v, want the body within the limit", len(got), err, s)
				}
			})
		}
		all.Wait()
		wantEmpty(t, b)
	})
}

func TestSlowUploadsGiveWay(t *testing.T) {
	for name, pause := range map[string]time.Duration{"stalled": time.Minute, "trickling": maxPieceTime / 2} {
		t.Run(name, func(t *testing.T) {
			clocktest.Bubble(t, func(t *testing.T) {
				b := New(8 * mib)
				var all sync.WaitGroup
				for range 3 {
					all.Go(func() {
						a := b.Open(t.Context())
						defer a.Close()
						body := io.MultiReader(bytes.NewReader(make([]byte, mib)), pacedReader{bytes.NewReader(make([]byte, mib)), pause})
						if _, err := a.ReadAll(body, 4*mib); !errors.Is(err, ErrSlowPeer) {
							t.Errorf("got %v, want ErrSlowPeer", err)
						}
					})
				}
				<-time.After(maxTransferTime - time.Second)
				if used := b.Stats().Used; used < 3*mib {
					t.Errorf("got %d bytes in use, want slow bodies to be kept while nobody waits", used)
				}
				open(t, b, 7*mib).Close()
				all.Wait()
				wantEmpty(t, b)
			})
		})
	}
}

func TestSlowDownloadGivesWay(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		b, body := New(8*mib), bytes.Repeat([]byte("x"), 3*mib)
		fast, slow := open(t, b, 5*mib).CloseAfter(body), open(t, b, 4*mib).CloseAfter(body)
		if got, err := io.ReadAll(fast); err != nil || !bytes.Equal(got, body) || b.Stats().Used != 6*mib {
			t.Errorf("got %d bytes, %v and %+v, want the body and 6 MiB in use", len(got), err, b.Stats())
		}
		fast.Close()
		open(t, b, 7*mib).Close()
		if _, err := io.ReadAll(slow); !errors.Is(err, ErrSlowPeer) {
			t.Errorf("got %v, want ErrSlowPeer", err)
		}
		slow.Close()
		wantEmpty(t, b)
	})
}

func TestReadAll(t *testing.T) {
	b := New(mib)
	for _, size := range []int{0, 1, pieceSize - 1, pieceSize, pieceSize + 1, 3 * pieceSize, 5 * pieceSize} {
		body, a := bytes.Repeat([]byte("abcdefg"), size)[:size], open(t, b, 0)
		got, err := a.ReadAll(iotest.DataErrReader(bytes.NewReader(body)), 4*pieceSize)
		if want := body[:min(size, 4*pieceSize)]; err != nil || !bytes.Equal(got, want) || a.used != int64(len(want)) {
			t.Errorf("%d bytes: got %d, %v with %d reserved, want %d", size, len(got), err, a.used, len(want))
		}
		if _, err := a.ReadAll(io.MultiReader(bytes.NewReader(body), iotest.ErrReader(io.ErrUnexpectedEOF)), mib); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("%d bytes of a truncated body: got %v, want io.ErrUnexpectedEOF", size, err)
		}
		a.Close()
	}
	wantEmpty(t, b)
}

func TestOptionalMemory(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		b := New(8 * mib)
		if !b.TryReserve(mib) || b.TryReserve(mib+1) {
			t.Error("want a quarter of the budget to be available, and no more")
		}
		var waiting sync.WaitGroup
		waiting.Go(func() { open(t, b, 8*mib).Close() })
		synctest.Wait()
		if b.TryReserve(1) {
			t.Error("got optional memory while a request is waiting")
		}
		b.Release(mib)
		waiting.Wait()
		wantEmpty(t, b)
	})
}

func TestDefaultLimit(t *testing.T) {
	for available, want := range map[uint64]int64{0: 128 * mib, 64 * mib: 32 * mib, 512 * mib: 64 * mib, 64 << 30: 128 * mib} {
		if got := DefaultLimit(available); got != want {
			t.Errorf("DefaultLimit(%d) = %d, want %d", available, got, want)
		}
	}
}
