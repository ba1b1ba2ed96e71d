package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/cmd/meridian/daemon"
	"meridian/configs/nodefile"
	"meridian/node"
)

func newServe() *cobra.Command {
	var path string
	guarded := false
	cmd := subcommand("serve", func(cmd *cobra.Command, _ []string) error {
		ctx := cmd.Context()
		if guarded {
			ctx = cancelOnEOF(ctx, cmd.InOrStdin())
		}
		return serve(ctx, path, cmd.ErrOrStderr())
	})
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
	c, err := nodefile.Load(path, os.LookupEnv)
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
	o.Ballast = os.Getenv("GOGC") == "" && os.Getenv("GOMEMLIMIT") == ""
	reserveProcessor := sync.OnceFunc(addProcessor)
	for {
		n, err := node.New(o)
		if err != nil {
			return err
		}
		if c.Roles.DNS {
			reserveProcessor()
		}
		r := &daemon.ReloadQueue{Node: n, Show: reloadReporter(c.Log.Format, logTo, log)}
		if err = n.Start(); err == nil {
			daemon.Notify("READY=1")
			err = daemon.HandleSignals(ctx, r, signals, n.Cloned(), log)
		}
		if !node.IsClone(err) {
			err = errors.Join(err, daemon.Shutdown(n, signals))
			r.Wait()
			return err
		}
		log.Warn("node restarting with a new identity", "reason", err)
		stopClone(n, log)
		r.Wait()
	}
}

// cloneShutdownTimeout is short, because a clone uses the identity of the original until it has stopped.
const cloneShutdownTimeout = 4 * time.Second

func stopClone(n *node.Node, log *slog.Logger) {
	ctx, cancel := context.WithTimeout(context.Background(), cloneShutdownTimeout)
	defer cancel()
	if err := n.Shutdown(ctx); err != nil {
		log.Warn("node not stopped cleanly", "error", err)
	}
}

func newLogger(c nodefile.Log, w io.Writer) *slog.Logger {
	options := &slog.HandlerOptions{Level: c.Level}
	if c.Format == "json" {
		return slog.New(slog.NewJSONHandler(w, options))
	}
	return slog.New(slog.NewTextHandler(w, options))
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
