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

// Shutdown has nothing to release: a program that runs ends with its context.
func (c command) Shutdown(context.Context) error { return nil }

// Units runs the program that counts, if there is one.
func (c command) Units(ctx context.Context) (n int, known bool, err error) {
	if len(c.Count) == 0 {
		return 0, false, nil
	}
	printed, _, err := c.run(ctx, c.Count, nil)
	if err != nil {
		return 0, false, err
	}
	n, err = strconv.Atoi(printed)
	if err != nil || n < 0 {
		return 0, false, fmt.Errorf("%s printed %q, but must print the number of units, such as 3", c.Count[0], outgoing.Excerpt(printed))
	}
	return n, true, nil
}

// Scale runs the program with the scaling request in its environment, and returns the
// end of its output.
func (c command) Scale(ctx context.Context, o Order) (string, error) {
	printed, complained, err := c.run(ctx, c.Run, []string{
		"MERIDIAN_UNITS=" + strconv.Itoa(o.To),
		"MERIDIAN_OLD_UNITS=" + strconv.Itoa(o.From),
		"MERIDIAN_LOCATION=" + variable(o.Location),
		"MERIDIAN_LOCATION_NAME=" + variable(o.Display),
		"MERIDIAN_SERVICE=" + variable(o.Service),
		"MERIDIAN_ORDER=" + variable(o.ID),
		"MERIDIAN_BY=" + variable(o.By),
		"MERIDIAN_REASON=" + variable(o.Reason),
	})
	return cmp.Or(printed, complained), err
}

// variable returns a text that a variable can hold.
func variable(text string) string { return strings.ReplaceAll(text, "\x00", " ") }

// leftOver is how long the output of a program that has ended is read, if
// others that it started still hold it.
const leftOver = time.Second

// run runs a program to its end, or kills it and what it has started when its
// time is over. It returns the end of both outputs.
func (c command) run(ctx context.Context, program, env []string) (printed, complained string, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, c.Timeout, fmt.Errorf("the command was killed because it ran longer than %v", c.Timeout))
	defer cancel()
	cmd := exec.CommandContext(ctx, program[0], program[1:]...)
	subprocess.Bind(cmd)
	cmd.Env = append(cmd.Env, env...)
	cmd.Cancel = func() error { return subprocess.Signal(cmd.Process, syscall.SIGKILL) }
	cmd.WaitDelay = leftOver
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

// tailWriter keeps the end of what is written to it.
type tailWriter struct{ kept []byte }

const maxKept = 1 << 10 // octets

func (w *tailWriter) Write(b []byte) (int, error) {
	w.kept = append(w.kept, b[max(0, len(b)-maxKept):]...)
	w.kept = append(w.kept[:0], w.kept[max(0, len(w.kept)-maxKept):]...)
	return len(b), nil
}

func (w *tailWriter) String() string {
	return string(bytes.ToValidUTF8(bytes.TrimSpace(w.kept), []byte("?")))
}
