package seedtest

import (
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"meridian/internal/testing/clocktest"
)

func TestSourceIgnoresEarlierDraws(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		a, b := Source(1, "node"), Source(1, "node")
		if a() == a() { //nolint:staticcheck // each call is another draw
			t.Error("two draws at the same time are equal")
		}
		time.Sleep(time.Millisecond)
		want := a()
		if got := b(); got != want {
			t.Errorf("after fewer draws: got %d, want %d", got, want)
		}
		if Source(2, "node")() == want || Source(1, "other")() == want {
			t.Error("another seed or name gives the same number")
		}
	})
}

// failEnv makes seed 2 of TestSeeds fail.
const failEnv = "SEEDTEST_FAIL"

func TestSeeds(t *testing.T) {
	Run(t, Range(1, 3), func(t *testing.T, seed uint64) {
		SetGlobal(t, seed) // panics in a parallel test
		if seed == 2 && os.Getenv(failEnv) != "" {
			t.Error("a broken law")
		}
	})
}

func TestRunReportsTheFailedSeed(t *testing.T) {
	t.Setenv(failEnv, "1")
	out, err := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestSeeds$", "-test.v").CombinedOutput()
	if err == nil {
		t.Error("the test passed")
	}
	for _, want := range []string{
		"PASS: TestSeeds/seed=1", "FAIL: TestSeeds/seed=2", "PASS: TestSeeds/seed=3", "a broken law",
	} {
		if !strings.Contains(string(out), want) {
			t.Errorf("%q is missing from:\n%s", want, out)
		}
	}
}
