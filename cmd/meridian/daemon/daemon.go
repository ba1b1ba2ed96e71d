package daemon

import (
	"context"
	"log/slog"
	"os"
	"syscall"
	"time"

	systemd "github.com/coreos/go-systemd/v22/daemon"

	"meridian/admin/api"
)

// ShutdownTimeout limits a graceful shutdown, during which the node relays requests
// until clients' cached DNS answers have expired.
// Kubernetes' default grace period of 30 s cuts this short and drops requests. 330 s is always enough, plus
// the time of any preStop hook.
const ShutdownTimeout = 5 * time.Minute

// HandleSignals reloads on SIGHUP, and returns when the node should stop. It returns an
// error only if it has received one from failed.
func HandleSignals(ctx context.Context, r *ReloadQueue, signals <-chan os.Signal, failed <-chan error, log *slog.Logger) error {
	defer r.cancel()
	for {
		select {
		case s := <-signals:
			if s != syscall.SIGHUP {
				log.Info("node stopping", "signal", s.String())
				return nil
			}
			r.request(ctx)
		case <-r.done:
			r.finished(ctx)
		case err := <-failed:
			return err
		case <-ctx.Done():
			return nil
		}
	}
}

// stopper is the part of a node that shutdown needs. Shutdown must return soon after
// ctx is canceled.
type stopper interface {
	Shutdown(ctx context.Context) error
}

// Shutdown stops a node gracefully, or immediately after a second signal.
func Shutdown(n stopper, signals <-chan os.Signal) error {
	Notify("STOPPING=1")
	ctx, cancel := context.WithTimeout(context.Background(), ShutdownTimeout)
	defer cancel()
	go func() {
		for {
			select {
			case s := <-signals:
				if s != syscall.SIGHUP {
					cancel()
				}
			case <-ctx.Done():
				return
			}
		}
	}()
	return n.Shutdown(ctx)
}

// reloadExitTimeout is how long to wait for a running reload after the node has
// stopped.
const reloadExitTimeout = time.Second

// reloader is the part of a node that ReloadQueue needs.
type reloader interface {
	Reload(ctx context.Context) (api.AnswerChanges, error)
}

// ReloadQueue runs reloads in the background, one at a time. Any number of requests
// made during a reload result in one more reload. Only the signal-handling goroutine
// may use it.
type ReloadQueue struct {
	Node   reloader
	Show   func(api.AnswerChanges, error)
	stop   context.CancelFunc // cancels the running reload
	done   chan struct{}      // closed when the running reload ends; nil if none is running
	queued bool
}

// request starts a reload, or queues one if a reload is already running.
func (r *ReloadQueue) request(ctx context.Context) {
	if r.done != nil {
		r.queued = true
		return
	}
	ctx, r.stop = context.WithCancel(ctx)
	done := make(chan struct{})
	r.done = done
	go func() {
		defer close(done)
		Notify("RELOADING=1\n" + systemd.SdNotifyMonotonicUsec())
		r.Show(r.Node.Reload(ctx))
		if ctx.Err() == nil {
			Notify("READY=1")
		}
	}()
}

// finished must be called when done is closed. It starts the queued reload, if any.
func (r *ReloadQueue) finished(ctx context.Context) {
	r.stop()
	again := r.queued
	r.done, r.queued = nil, false
	if again {
		r.request(ctx)
	}
}

// cancel cancels the reload in progress.
func (r *ReloadQueue) cancel() {
	if r.done != nil {
		r.stop()
	}
}

// Wait waits for the running reload, but gives up on one that is stuck reading a file.
func (r *ReloadQueue) Wait() {
	if r.done == nil {
		return
	}
	select {
	case <-r.done:
	case <-time.After(reloadExitTimeout):
	}
}

// Notify sends the node's state to systemd (sd_notify(3)), if it is the supervisor.
// Errors are ignored, because the node works without it.
func Notify(state string) { _, _ = systemd.SdNotify(false, state) }
