//go:build linux

package cli

import (
	"context"
	"errors"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"meridian/admin/client"
	"meridian/e2e/harness"
	"meridian/internal/testing/panictest"
	"meridian/internal/testing/waittest"
)

// TestScripts runs the command line as people do. Besides testscript's own
// commands there are:
//
//	exits CODE PROGRAM ARG...   runs a program that has to end with the code
//	eventually RE PROGRAM ARG...
//	                            repeats a program until its output matches
//	ready                       waits until the node at $WORK/admin.sock serves,
//	                            and sets $DNS to the port of its name server
//	verdict TARGET VERDICT      waits until the node says so of a target
func TestScripts(t *testing.T) {
	harness.Parallel(t)
	deadline, _ := t.Deadline()
	testscript.RunT(scriptT{t}, testscript.Params{
		Deadline: deadline,
		Dir:      "testdata/script",
		Setup: func(e *testscript.Env) error {
			e.Vars = append(e.Vars, panictest.Env())
			e.Setenv("MERIDIAN_SERVERS", "unix://"+e.WorkDir+"/admin.sock")
			packaging, err := filepath.Abs(harness.Root + "/packaging")
			e.Setenv("PACKAGING", packaging)
			return err
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"exits": exits, "eventually": repeatUntilOutput, "ready": ready, "verdict": verdict,
		},
	})
}

// scriptT makes testscript use harness.Parallel.
type scriptT struct{ *testing.T }

func (t scriptT) Parallel() { harness.Parallel(t.T) }

func (t scriptT) Verbose() bool { return testing.Verbose() }

func (t scriptT) Run(name string, test func(testscript.T)) {
	t.T.Run(name, func(t *testing.T) { test(scriptT{t}) })
}

func exits(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: exits CODE PROGRAM ARG...")
	}
	want, err := strconv.Atoi(args[0])
	ts.Check(err)
	err = ts.Exec(args[1], args[2:]...)
	got := 0
	var exit *exec.ExitError
	switch {
	case errors.As(err, &exit):
		got = exit.ExitCode()
	case err != nil:
		ts.Fatalf("%s: %v", args[1], err)
	}
	if got != want {
		ts.Fatalf("%s: exit code %d, want %d", strings.Join(args[1:], " "), got, want)
	}
}

// poll calls ok with a client of the node until it returns true.
func poll(ts *testscript.TestScript, what string, ok func(context.Context, *client.Client) bool) {
	c, err := client.New(client.Options{Servers: []string{ts.Getenv("MERIDIAN_SERVERS")}})
	ts.Check(err)
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), harness.StartTime)
	defer cancel()
	poller := waittest.Poller{Timeout: harness.StartTime, Interval: 20 * time.Millisecond}
	if !poller.Poll(func() bool { return ok(ctx, c) }) {
		ts.Fatalf("%s: not within %v", what, harness.StartTime)
	}
}

func repeatUntilOutput(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: eventually RE PROGRAM ARG...")
	}
	pattern, err := regexp.Compile("(?m)" + args[0])
	ts.Check(err)
	poll(ts, "output matching "+args[0], func(context.Context, *client.Client) bool {
		return ts.Exec(args[1], args[2:]...) == nil && pattern.MatchString(ts.ReadFile("stdout"))
	})
}

func ready(ts *testscript.TestScript, _ bool, _ []string) {
	poll(ts, "node being ready", func(ctx context.Context, c *client.Client) bool {
		s, err := c.Status(ctx)
		if err != nil || !s.Serving {
			return false
		}
		for _, l := range s.Listeners {
			if address, ok := strings.CutPrefix(l, "dns udp "); ok {
				ts.Setenv("DNS", address[strings.LastIndex(address, ":")+1:])
			}
		}
		return true
	})
}

func verdict(ts *testscript.TestScript, _ bool, args []string) {
	if len(args) != 2 {
		ts.Fatalf("usage: verdict TARGET VERDICT")
	}
	poll(ts, strings.Join(args, " is "), func(ctx context.Context, c *client.Client) bool {
		h, err := c.Health(ctx, client.HealthFilter{})
		if err != nil {
			return false
		}
		for i := range h.Targets {
			if h.Targets[i].ID == args[0] {
				return h.Targets[i].Verdict == args[1]
			}
		}
		return false
	})
}
