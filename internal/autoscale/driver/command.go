package driver

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"

	"meridian/internal/network/outgoing"
	"meridian/internal/subprocess"
)

// command is the driver that runs a program.
type command struct{ *Command }

// Shutdown does nothing, because a running program is killed when its context ends.
func (c command) Shutdown(context.Context) error { return nil }

// Units runs the Count program, if one is configured.
func (c command) Units(ctx context.Context) (n int, known bool, err error) {
	if len(c.Count) == 0 {
		return 0, false, nil
	}
	stdout, _, err := c.run(ctx, c.Count, nil)
	if err != nil {
		return 0, false, err
	}
	n, err = strconv.Atoi(stdout)
	if err != nil || n < 0 {
		return 0, false, fmt.Errorf("%s printed %q, but must print the number of units, such as 3", c.Count[0], outgoing.Excerpt(stdout))
	}
	return n, true, nil
}

// Scale runs the program with the scaling request in its environment, and returns the
// end of its output.
// The status of the scaling operation shows it.
func (c command) Scale(ctx context.Context, req Request) (string, error) {
	stdout, stderr, err := c.run(ctx, c.Run, []string{
		"MERIDIAN_UNITS=" + strconv.Itoa(req.To),
		"MERIDIAN_OLD_UNITS=" + strconv.Itoa(req.From),
		"MERIDIAN_LOCATION=" + envValue(req.Location),
		"MERIDIAN_LOCATION_NAME=" + envValue(req.Display),
		"MERIDIAN_SERVICE=" + envValue(req.Service),
		"MERIDIAN_ORDER=" + envValue(req.ID),
		"MERIDIAN_BY=" + envValue(req.By),
		"MERIDIAN_REASON=" + envValue(req.Reason),
	})
	return cmp.Or(stdout, stderr), err
}

// envValue replaces NUL bytes, which environment variables cannot contain.
func envValue(text string) string { return strings.ReplaceAll(text, "\x00", " ") }

// waitDelay is how long to keep reading output after a program has exited, in case its child
// processes still hold the pipes open.
const waitDelay = time.Second

// run executes a program and returns the tails of its stdout and stderr. On timeout it kills the
// program and its child processes.
func (c command) run(ctx context.Context, program, env []string) (stdout, stderr string, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, c.Timeout, fmt.Errorf("the command was killed because it ran longer than %v", c.Timeout))
	defer cancel()
	cmd := exec.CommandContext(ctx, program[0], program[1:]...)
	subprocess.Bind(cmd)
	cmd.Env = append(cmd.Env, env...)
	cmd.Cancel = func() error { return subprocess.Signal(cmd.Process, syscall.SIGKILL) }
	cmd.WaitDelay = waitDelay
	var out, problems tailWriter
	cmd.Stdout, cmd.Stderr = &out, &problems
	err = cmd.Run()
	if err == nil || errors.Is(err, exec.ErrWaitDelay) && ctx.Err() == nil {
		return out.String(), problems.String(), nil
	}
	err = fmt.Errorf("running %s: %w", program[0], outgoing.Cause(ctx, err))
	if output := strings.TrimSpace(out.String() + "\n" + problems.String()); output != "" {
		err = fmt.Errorf("%w; output: %s", err, output)
	}
	return "", "", err
}

// tailWriter keeps the last maxKept bytes written to it.
type tailWriter struct{ kept []byte }

const maxKept = 1 << 10 // bytes

func (w *tailWriter) Write(b []byte) (int, error) {
	w.kept = append(w.kept, b[max(0, len(b)-maxKept):]...)
	w.kept = append(w.kept[:0], w.kept[max(0, len(w.kept)-maxKept):]...)
	return len(b), nil
}

func (w *tailWriter) String() string {
	return string(bytes.ToValidUTF8(bytes.TrimSpace(w.kept), []byte("?")))
}
