//go:build linux

package disaster

import (
	"errors"
	"os"
	"syscall"
	"testing"
	"time"

	"meridian/internal/testing/hosttest"
)

// failOverWithFullDisks restarts every node that knows of a failover before the deposed region returns.
func failOverWithFullDisks(t *testing.T, tr *activeTrial) {
	survivors := []*node{tr.regions[1].nodes[0], tr.regions[2].nodes[0]}
	for _, n := range survivors {
		tr.fillDisk(t, n)
	}
	restore := powerCut().inject(t, tr.cluster, tr.regions[0])
	tr.awaitActive(t, 1, takeoverTime)
	for _, n := range survivors {
		n.Kill()
	}
	for _, n := range survivors {
		tr.startNode(t, n)
	}
	restore()
	tr.wantNoFailback(t, 0)
}

// fillDisk restarts a node with its data on a small file system, and then uses up the free space.
func (tr *activeTrial) fillDisk(t *testing.T, n *node) {
	const size = 32 << 20
	lib := tr.dirOf(n) + "/lib"
	n.Kill()
	hosttest.Run(t, "mv", lib, lib+".old")
	hosttest.Run(t, "mount", "--mkdir", "-t", "tmpfs", "-o", "size=32m", "tmpfs", lib)
	t.Cleanup(func() { hosttest.Run(t, "umount", "--lazy", lib) })
	hosttest.Run(t, "cp", "-a", lib+".old/.", lib)
	tr.startNode(t, n)
	tr.awaitHealthy(t)
	tr.awaitServed(t, tr.gateways(), time.Now())
	if err := os.WriteFile(lib+"/ballast", make([]byte, size), 0o600); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("filling the disk: got %v, want ENOSPC", err)
	}
}
