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
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/node"
)

// shutdownTime is how long a node may take to leave: it relays late clients
// until their caches have expired.
const shutdownTime = 5 * time.Minute

func newServe() *cobra.Command {
	var path string
	guarded := false
	cmd := &cobra.Command{
		Use:   "serve -c node.yaml",
		Short: "Run a node",
		Long: "Runs a node until it receives SIGINT or SIGTERM. The service document is\n" +
			"read again when it changes and on SIGHUP; one that cannot be used changes nothing.",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx := cmd.Context()
			if guarded {
				ctx = untilEnd(ctx, cmd.InOrStdin())
			}
			return serve(ctx, path, cmd.ErrOrStderr())
		},
	}
	cmd.Flags().StringVarP(&path, "config", "c", "node.yaml", "node file")
	cmd.Flags().BoolVar(&guarded, "until-input-ends", false, "stop also when standard input ends, as it does when a program that started the node is gone")
	return cmd
}

// untilEnd returns a context that ends at the end of in. Its goroutine ends
// then, or with the process.
func untilEnd(ctx context.Context, in io.Reader) context.Context {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		_, _ = io.Copy(io.Discard, in) // an error is an end too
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
	n, err := node.New(node.Options{Config: c, Version: version, Logger: log, Settled: settle})
	if err != nil {
		return err
	}
	if c.Roles.DNS {
		addProcessor()
	}
	if err := n.Start(); err != nil {
		return errors.Join(err, shutdown(n, signals))
	}
	notify("READY=1")
	r := &reloads{node: n, show: shower(c.Log.Format, logTo, log)}
	follow(ctx, r, signals, log)
	err = shutdown(n, signals)
	r.wait()
	return err
}

// follow handles signals; it returns when the node has to stop.
func follow(ctx context.Context, r *reloads, signals <-chan os.Signal, log *slog.Logger) {
	defer r.cancel()
	for {
		select {
		case s := <-signals:
			if s != syscall.SIGHUP {
				log.Info("node stopping", "signal", s.String())
				return
			}
			r.ask(ctx)
		case <-r.done:
			r.ended(ctx)
		case <-ctx.Done():
			return
		}
	}
}

// stopper is implemented by a node. Shutdown returns soon after ctx ends.
type stopper interface {
	Shutdown(ctx context.Context) error
}

// shutdown stops a node; after a second signal it stops at once.
func shutdown(n stopper, signals <-chan os.Signal) error {
	notify("STOPPING=1")
	ctx, cancel := context.WithTimeout(context.Background(), shutdownTime)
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

// settle returns memory to the system that only the work of a new plan needed.
// A node that answers allocates next to nothing, so the runtime by itself would
// keep that memory for minutes.
func settle() {
	debug.FreeOSMemory()
	leaveCode()
}

// notify sends the node's state to the supervisor (sd_notify(3)), if there is
// one. An error is ignored: the node serves all the same.
func notify(state string) {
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

// monotonic returns the monotonic clock in microseconds, which the notification
// of a reload must include.
func monotonic() string {
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_MONOTONIC, &t) // the clock is always there
	return strconv.FormatInt(t.Nano()/1000, 10)
}

// addProcessor gives the runtime one processor more than its default, unless
// GOMAXPROCS is set. The loops of a name server, one for each of the processors
// when its sockets were opened, wait in system calls most of the time. With a
// spare processor each loop keeps its own meanwhile; without, it loses it and
// has to get it back for every packet, which doubles the cost of a query on a
// quiet server. The number does not change afterwards: a container whose CPU
// limit changes needs a restart.
func addProcessor() {
	if os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) + 1)
	}
}

// lastWait is how long to wait for a reload in progress after the node has
// stopped.
const lastWait = time.Second

// reloader is implemented by a node.
type reloader interface {
	Reload(ctx context.Context) (api.AnswerChanges, error)
}

// reloads runs reloads in the background, one at a time: however many are
// requested during one, only one follows. It belongs to the goroutine of the
// signal loop.
type reloads struct {
	node  reloader
	show  func(api.AnswerChanges, error)
	stop  context.CancelFunc // cancels the one in progress
	done  chan struct{}      // closed when it has ended; nil: none is in progress
	again bool
}

// ask starts a reload, or schedules one after that in progress.
func (r *reloads) ask(ctx context.Context) {
	if r.done != nil {
		r.again = true
		return
	}
	ctx, r.stop = context.WithCancel(ctx)
	done := make(chan struct{})
	r.done = done
	go func() {
		defer close(done)
		notify("RELOADING=1\nMONOTONIC_USEC=" + monotonic())
		r.show(r.node.Reload(ctx))
		if ctx.Err() == nil {
			notify("READY=1")
		}
	}()
}

// ended is called when done is closed.
func (r *reloads) ended(ctx context.Context) {
	r.stop()
	again := r.again
	r.done, r.again = nil, false
	if again {
		r.ask(ctx)
	}
}

// cancel cancels the reload in progress.
func (r *reloads) cancel() {
	if r.done != nil {
		r.stop()
	}
}

// wait waits for the reload in progress, but not for one that is blocked in
// reading.
func (r *reloads) wait() {
	if r.done == nil {
		return
	}
	select {
	case <-r.done:
	case <-time.After(lastWait):
	}
}

// shower returns the function that reports a reload: for people the difference
// in answers, or the problems with their lines; for programs a line in the log.
func shower(format string, w io.Writer, log *slog.Logger) func(api.AnswerChanges, error) {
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
			report(w, err)
			return
		}
		fmt.Fprintln(w, cmp.Or(d.Text, d.Summary()))
	}
}
