//go:build linux

package disaster

import (
	"flag"
	"fmt"
	"os"
	"testing"

	"golang.org/x/sync/errgroup"

	"meridian/internal/testing/envtest"
	"meridian/internal/testing/hosttest"
)

// root is the top of the source tree.
const root = "../.."

var (
	update   = flag.Bool("update", false, "rewrite the table in docs/failover.md")
	clusters = flag.Int("clusters", 10, "number of rows that run at the same time")
)

func TestMain(m *testing.M) {
	if region := os.Getenv(applicationEnv); region != "" {
		fmt.Fprintln(os.Stderr, serveApplication(region, os.Args[1]))
		os.Exit(1)
	}
	os.Exit(m.Run())
}

func TestDisaster(t *testing.T) {
	hosttest.NeedRoot(t)
	if *update && testing.Short() {
		t.Fatal("-update needs the default times, so it cannot be combined with -short")
	}
	binary := os.Getenv("MERIDIAN_BINARY")
	envtest.Clear()
	if err := hosttest.Install(t.TempDir(), root, binary); err != nil {
		t.Fatal(err)
	}
	hosttest.Need(t, "ip", "nft", "mount", "unbound")
	t.Run("build-earlier-release", func(t *testing.T) { hosttest.Release(t, root, earlierRelease) }) // before any times are measured

	// The rows mostly wait, so -parallel does not limit them.
	var group errgroup.Group
	group.SetLimit(max(1, *clusters))
	results := make([]*result, len(rows()))
	for i, r := range rows() {
		group.Go(func() error {
			passed := t.Run(r.setup.name+"/"+r.name, func(t *testing.T) { results[i] = runTrial(t, r) })
			if results[i] != nil {
				results[i].passed = passed
			}
			return nil
		})
	}
	group.Wait()
	fmt.Print("\n", table(results), "\n")
	if *update {
		updateManual(t, results)
	}
}
