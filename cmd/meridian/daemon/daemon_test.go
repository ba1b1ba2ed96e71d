package daemon

import (
	"context"
	"log/slog"
	"os"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"meridian/admin/api"
)

// hanging is a node whose reloads block until the test releases them.
type hanging struct{ begun, letGo chan struct{} }

func (h *hanging) Reload(context.Context) (api.AnswerChanges, error) {
	h.begun <- struct{}{}
	<-h.letGo
	return api.AnswerChanges{}, nil
}

// TestSignalsDuringReload checks that reload requests are merged while a reload hangs,
// and that a stop signal still takes effect.
func TestSignalsDuringReload(t *testing.T) {
	t.Setenv("NOTIFY_SOCKET", "")
	signals := make(chan os.Signal)
	h := &hanging{begun: make(chan struct{}), letGo: make(chan struct{})}
	shown := 0
	r := &ReloadQueue{Node: h, Show: func(api.AnswerChanges, error) { shown++ }}
	stopped := make(chan struct{})
	go func() {
		HandleSignals(t.Context(), r, signals, nil, slog.New(slog.DiscardHandler))
		close(stopped)
	}()
	signals <- syscall.SIGHUP
	<-h.begun
	for range 3 {
		signals <- syscall.SIGHUP
	}
	h.letGo <- struct{}{}
	<-h.begun // the one that follows
	signals <- syscall.SIGTERM
	<-stopped
	close(h.letGo)
	r.Wait()
	if shown != 2 {
		t.Errorf("reloads: got %d, want 2", shown)
	}
}

// stubborn is a node whose shutdown returns only when it is canceled.
type stubborn struct{ begun chan struct{} }

func (s *stubborn) Shutdown(ctx context.Context) error {
	close(s.begun)
	<-ctx.Done()
	return context.Cause(ctx)
}

// TestSecondSignal checks that a second stop signal cancels a graceful shutdown, and
// that SIGHUP does not.
func TestSecondSignal(t *testing.T) {
	t.Setenv("NOTIFY_SOCKET", "")
	signals := make(chan os.Signal, 2)
	n := &stubborn{begun: make(chan struct{})}
	ended := make(chan error, 1)
	start := time.Now()
	go func() { ended <- Shutdown(n, signals) }()
	<-n.begun
	signals <- syscall.SIGHUP
	select {
	case err := <-ended:
		t.Fatalf("SIGHUP ended it: %v", err)
	case <-time.After(100 * time.Millisecond):
	}
	signals <- syscall.SIGTERM
	if err := <-ended; err == nil || time.Since(start) > ShutdownTimeout/2 {
		t.Errorf("got %v after %v, want an error at once", err, time.Since(start))
	}
}

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }
