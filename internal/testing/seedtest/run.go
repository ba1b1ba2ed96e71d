package seedtest

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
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
	for _, seed := range seeds {
		name := fmt.Sprint("seed=", seed)
		selection := fmt.Sprintf("-test.run=^%s$/^%s$", t.Name(), name)
		t.Run(name, func(t *testing.T) {
			if len(seeds) == 1 || slices.Contains(os.Args, selection) {
				simulate(t, seed)
				return
			}
			t.Parallel()
			runChild(t, selection)
		})
	}
}

// runChild runs the selected subtest in a new process, with this one's flags.
func runChild(t *testing.T, selection string) {
	args := []string{selection, "-test.v"}
	flag.Visit(func(f *flag.Flag) {
		if !strings.HasPrefix(f.Name, "test.") || f.Name == "test.short" || f.Name == "test.timeout" {
			args = append(args, fmt.Sprintf("-%s=%s", f.Name, f.Value))
		}
	})
	out, err := exec.CommandContext(t.Context(), os.Args[0], args...).CombinedOutput()
	switch {
	case err != nil:
		t.Errorf("%v\n%s", err, out)
	case !strings.Contains(string(out), "--- PASS: "+t.Name()+" "):
		t.Errorf("the child process did not run the test:\n%s", out)
	default:
		t.Logf("\n%s", out)
	}
}
