package seedtest

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"
)

// Range returns count consecutive seeds.
func Range(first, count uint64) (seeds []uint64) {
	for i := range count {
		seeds = append(seeds, first+i)
	}
	return seeds
}

// Run runs a subtest for each seed. A simulation needs a process to itself (see clocktest.Bubble and SetGlobal),
// so several seeds run in parallel in child processes. t must be a top-level test.
func Run(t *testing.T, seeds []uint64, simulate func(t *testing.T, seed uint64)) {
	selection := func(seed uint64) string { return fmt.Sprintf("-test.run=^%s$/^seed=%d$", t.Name(), seed) }
	isChild := slices.ContainsFunc(seeds, func(seed uint64) bool { return slices.Contains(os.Args, selection(seed)) })
	inProcess := isChild || len(seeds) == 1
	if !inProcess {
		// The children have a low priority, and would hold up the package's other tests on a busy machine.
		t.Parallel()
	}
	for _, seed := range seeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			if inProcess {
				// The heap is small, and collecting it less often saves time.
				defer debug.SetGCPercent(debug.SetGCPercent(400))
				simulate(t, seed)
				return
			}
			t.Parallel()
			runChild(t, selection(seed))
		})
	}
}

// runChild runs the selected subtest in a new process, with this one's flags.
func runChild(t *testing.T, selection string) {
	// A child that hangs prints its stacks, unless this process reaches its own deadline first.
	timeout := 20 * time.Minute
	if deadline, ok := t.Deadline(); ok {
		timeout = time.Until(deadline) * 9 / 10
	}
	args := []string{os.Args[0], selection, "-test.v", "-test.timeout=" + timeout.String()}
	flag.Visit(func(f *flag.Flag) {
		if !strings.HasPrefix(f.Name, "test.") || f.Name == "test.short" {
			args = append(args, fmt.Sprintf("-%s=%s", f.Name, f.Value))
		}
	})
	// A simulation has no real-time limits, unlike some of the tests that run beside it. With this
	// priority, four children take about as much CPU time from those as one ordinary process.
	if nice, err := exec.LookPath("nice"); err == nil {
		args = append([]string{nice, "-n", "6"}, args...)
	}
	out, err := exec.CommandContext(t.Context(), args[0], args[1:]...).CombinedOutput()
	switch {
	case err != nil:
		t.Errorf("%v\n%s", err, out)
	case !strings.Contains(string(out), "--- PASS: "+t.Name()+" "):
		t.Errorf("the child process did not run the test:\n%s", out)
	default:
		t.Logf("\n%s", out)
	}
}
