package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/node"
)

// shutdownTimeout limits a graceful shutdown, during which the node relays requests
// until clients' cached DNS answers have expired.
const shutdownTimeout = 5 * time.Minute

func newServe() *cobra.Command {
	var path string
	guarded := false
	cmd := &cobra.Command{
		Use:  "serve",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx := cmd.Context()
			if guarded {
				ctx = cancelOnEOF(ctx, cmd.InOrStdin())
			}
			return serve(ctx, path, cmd.ErrOrStderr())
		},
	}
	cmd.Flags().StringVarP(&path, "config", "c", "node.yaml", "path of the node file")
	cmd.Flags().BoolVar(&guarded, "until-input-ends", false, "also stop when standard input is closed, for example because the parent process exited")
	return cmd
}

// cancelOnEOF returns a context that is canceled when in reaches EOF. Its goroutine
// runs until then, or until the process exits.
func cancelOnEOF(ctx context.Context, in io.Reader) context.Context {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		_, _ = io.Copy(io.Discard, in) // treat a read error as EOF
		cancel()
	}()
	return ctx
}

func serve(ctx context.Context, path string, logTo io.Writer) error {
	c, err := configs.LoadNode(path, os.LookupEnv)
	if err != nil {
		return err
	}
	log := newLogger(c.Log, logTo)
	for _, w := range c.Warnings {
		log.Warn("node file loaded with warning", "warning", w.String())
	}
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, syscall.SIGHUP, syscall.SIGINT, syscall.SIGTERM)
	defer signal.Stop(signals)
	// A running node allocates so little that the runtime would hold on to the memory
	// used for compiling a plan for minutes, so release it explicitly.
	o := node.Options{Config: c, Version: version, Logger: log, Settled: debug.FreeOSMemory}
	reserveProcessor := sync.OnceFunc(addProcessor)
	for {
		n, err := node.New(o)
		if err != nil {
			return err
		}
		if c.Roles.DNS {
			reserveProcessor()
		}
		r := &reloadQueue{node: n, show: reloadReporter(c.Log.Format, logTo, log)}
		if err = n.Start(); err == nil {
			sdNotify("READY=1")
			err = handleSignals(ctx, r, signals, n.Cloned(), log)
		}
		if !node.IsClone(err) {
			err = errors.Join(err, shutdown(n, signals))
			r.wait()
			return err
		}
		log.Warn("node restarting with a new identity", "reason", err)
		stopClone(n, log)
		r.wait()
	}
}

// cloneShutdownTimeout is short, because a clone uses the identity of the original until it has stopped.
const cloneShutdownTimeout = 4 * time.Second

func stopClone(n stopper, log *slog.Logger) {
	ctx, cancel := context.WithTimeout(context.Background(), cloneShutdownTimeout)
	defer cancel()
	if err := n.Shutdown(ctx); err != nil {
		log.Warn("node not stopped cleanly", "error", err)
	}
}

// handleSignals reloads on SIGHUP, and returns when the node should stop. It returns an
// error only if it has received one from failed.
func handleSignals(ctx context.Context, r *reloadQueue, signals <-chan os.Signal, failed <-chan error, log *slog.Logger) error {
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

// shutdown stops a node gracefully, or immediately after a second signal.
func shutdown(n stopper, signals <-chan os.Signal) error {
	sdNotify("STOPPING=1")
	ctx, cancel := context.WithTimeout(context.Background(), shutdownTimeout)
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

func newLogger(c configs.NodeLog, w io.Writer) *slog.Logger {
	options := &slog.HandlerOptions{Level: c.Level}
	if c.Format == "json" {
		return slog.New(slog.NewJSONHandler(w, options))
	}
	return slog.New(slog.NewTextHandler(w, options))
}

// sdNotify sends the node's state to systemd (sd_notify(3)), if it is the supervisor.
// Errors are ignored, because the node works without it.
func sdNotify(state string) {
	name := os.Getenv("NOTIFY_SOCKET")
	if name == "" {
		return
	}
	if name[0] == '@' { // an abstract socket
		name = "\x00" + name[1:]
	}
	c, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: name, Net: "unixgram"})
	if err != nil {
		return
	}
	_, _ = c.Write([]byte(state))
	_ = c.Close()
}

// monotonic returns the monotonic clock in microseconds, which systemd requires in a
// reload notification.
func monotonic() string {
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_MONOTONIC, &t) // cannot fail for this clock
	return strconv.FormatInt(t.Nano()/1000, 10)
}

// addProcessor raises GOMAXPROCS by one, unless the environment sets it.
//
// The name server runs one read loop for each processor, and the loops spend most of
// their time blocked in system calls. If no processor is idle, the Go scheduler takes
// the processor away from a blocked loop, which then has to reacquire it for every
// packet. That doubles the cost of a query on a lightly loaded server.
//
// Setting GOMAXPROCS disables its automatic adjustment, so a container must be
// restarted after its CPU limit changes.
func addProcessor() {
	if os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) + 1)
	}
}

// reloadExitTimeout is how long to wait for a running reload after the node has
// stopped.
const reloadExitTimeout = time.Second

// reloader is the part of a node that reloadQueue needs.
type reloader interface {
	Reload(ctx context.Context) (api.AnswerChanges, error)
}

// reloadQueue runs reloads in the background, one at a time. Any number of requests
// made during a reload result in one more reload. Only the signal-handling goroutine
// may use it.
type reloadQueue struct {
	node   reloader
	show   func(api.AnswerChanges, error)
	stop   context.CancelFunc // cancels the running reload
	done   chan struct{}      // closed when the running reload ends; nil if none is running
	queued bool
}

// request starts a reload, or queues one if a reload is already running.
func (r *reloadQueue) request(ctx context.Context) {
	if r.done != nil {
		r.queued = true
		return
	}
	ctx, r.stop = context.WithCancel(ctx)
	done := make(chan struct{})
	r.done = done
	go func() {
		defer close(done)
		sdNotify("RELOADING=1\nMONOTONIC_USEC=" + monotonic())
		r.show(r.node.Reload(ctx))
		if ctx.Err() == nil {
			sdNotify("READY=1")
		}
	}()
}

// finished must be called when done is closed. It starts the queued reload, if any.
func (r *reloadQueue) finished(ctx context.Context) {
	r.stop()
	again := r.queued
	r.done, r.queued = nil, false
	if again {
		r.request(ctx)
	}
}

// cancel cancels the reload in progress.
func (r *reloadQueue) cancel() {
	if r.done != nil {
		r.stop()
	}
}

// wait waits for the running reload, but gives up on one that is stuck reading a file.
func (r *reloadQueue) wait() {
	if r.done == nil {
		return
	}
	select {
	case <-r.done:
	case <-time.After(reloadExitTimeout):
	}
}

// reloadReporter returns a function that reports the result of a reload. With JSON
// logging it writes a log record. Otherwise it prints the changed DNS answers, or the
// errors with their source lines.
func reloadReporter(format string, w io.Writer, log *slog.Logger) func(api.AnswerChanges, error) {
	if format == "json" {
		return func(d api.AnswerChanges, err error) {
			if err != nil {
				log.Error("reload by signal failed", "error", err)
				return
			}
			log.Info("reload by signal finished", "difference", d.Summary())
		}
	}
	return func(d api.AnswerChanges, err error) {
		if err != nil {
			printError(w, err)
			return
		}
		fmt.Fprintln(w, cmp.Or(d.Text, d.Summary()))
	}
}
