//go:build linux

package disaster

import (
	"flag"
	"fmt"
	"os"
	"sync"
	"testing"

	"golang.org/x/sync/errgroup"

	"meridian/e2e/harness"
	"meridian/internal/testing/envtest"
	"meridian/internal/testing/hosttest"
)

// root is the top of the source tree.
const root = "../.."

var (
	update   = flag.Bool("update", false, "rewrite the tables in e2e/disaster/README.md")
	peers    = flag.Bool("peers", false, "run the comparisons with gdnsd, HAProxy and nginx instead of the suite")
	patroni  = flag.Bool("patroni", false, "also run the rows that need Patroni and etcd")
	timeline = flag.Bool("timeline", false, "log where the requests of the steering rows went, even if they pass")
	sampleID = flag.Int("sample", allRows, "run the essential rows and the fifth of the others that this number selects")
	clusters = flag.Int("clusters", 5, "number of rows that run at the same time; too many saturate the CPU, and clients time out")
)

func TestMain(m *testing.M) {
	if region := os.Getenv(applicationEnv); region != "" {
		fmt.Fprintln(os.Stderr, serveApplication(region, os.Args[1]))
		os.Exit(1)
	}
	if name := os.Getenv(goClientEnv); name != "" {
		fmt.Fprintln(os.Stderr, runGoClient(name, os.Args[1]))
		os.Exit(1)
	}
	harness.CollectRarely()
	os.Exit(m.Run())
}

func TestDisaster(t *testing.T) {
	hosttest.NeedRoot(t)
	if *update && testing.Short() {
		t.Fatal("-update needs the default times, so it cannot be combined with -short")
	}
	if *sampleID < allRows {
		t.Fatalf("-sample=%d: must be 0 or greater, or %d for all rows", *sampleID, allRows)
	}
	if *update && *sampleID != allRows {
		t.Fatal("-update needs all rows, so it cannot be combined with -sample")
	}
	binary := os.Getenv("MERIDIAN_BINARY")
	envtest.Clear()
	if err := hosttest.Install(t.TempDir(), root, binary); err != nil {
		t.Fatal(err)
	}
	hosttest.Need(t, "ip", "nft", "mount", "unbound")
	if *peers {
		t.Run("deploys", compareDeploys)
		t.Run("faults", compareFaults)
		return
	}

	var replay sync.WaitGroup
	replay.Go(func() { t.Run("replay", checkReplay) })
	outcomes := runRows(t, selectRows(rows(), *sampleID), *clusters, runTrial)
	replay.Wait()
	publish(t, outcomes, table)
	var clients sync.WaitGroup
	clients.Go(func() {
		t.Run("clients", func(t *testing.T) {
			limit := min(*clusters, maxClientRows)
			publish(t, runRows(t, selectRows(clientRows(), *sampleID), limit, runClientTrial), clientTable)
		})
	})
	if !testing.Short() { // browsers need too much CPU to run beside other rows
		clients.Wait()
	}
	t.Run("active", func(t *testing.T) { runRows(t, selectRows(activeRows(), *sampleID), *clusters, runActiveTrial) })
	clients.Wait()
	t.Run("bgp", runBGPRows)
	t.Run("steering", func(t *testing.T) {
		selected := selectRows(append(steeringRows(), relayRows()...), *sampleID)
		publish(t, runRows(t, selected, *clusters, runSteeringTrial), steeringTable)
	})
}

// runRows runs each row as a subtest. A row that did not run to its end has a nil result.
// The rows mostly wait, so limit applies instead of -parallel.
func runRows[Row interface{ title() string }, Result any](t *testing.T, rows []Row, limit int, run func(*testing.T, Row) *Result) []outcome[Result] {
	var group errgroup.Group
	group.SetLimit(max(1, limit))
	outcomes := make([]outcome[Result], len(rows))
	for i, r := range rows {
		group.Go(func() error {
			outcomes[i].passed = t.Run(r.title(), func(t *testing.T) { outcomes[i].result = run(t, r) })
			return nil
		})
	}
	group.Wait()
	return outcomes
}
