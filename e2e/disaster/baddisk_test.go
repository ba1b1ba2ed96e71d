//go:build linux

package disaster

import (
	"errors"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/internal/testing/hosttest"
)

// failOverWithFullDisks restarts every node that knows of a failover before the deposed region returns.
func failOverWithFullDisks(t *testing.T, tr *activeTrial) {
	survivors := []*node{tr.regions[1].nodes[0], tr.regions[2].nodes[0]}
	tr.fillDisks(t, survivors)
	restore := powerCut().inject(t, tr.cluster, tr.regions[0])
	tr.awaitActive(t, 1, takeoverTime)
	tr.restartBeforeReturn(t, survivors, restore)
}

// restartBeforeReturn restarts nodes together, brings the deposed region back, and requires that it stays closed.
func (tr *activeTrial) restartBeforeReturn(t *testing.T, survivors []*node, restore func()) {
	for _, n := range survivors {
		n.Kill()
	}
	for _, n := range survivors {
		tr.startNode(t, n)
	}
	restore()
	tr.wantNoFailback(t, 0)
}

// failOverWithoutSaving does the same with disks on which the reserved space cannot be used. The voters cannot
// commit the failover, so the standby opens only once the disks have room.
func failOverWithoutSaving(t *testing.T, tr *activeTrial) {
	survivors := []*node{tr.regions[1].nodes[0], tr.regions[2].nodes[0]}
	tr.fillDisks(t, survivors)
	for _, n := range survivors {
		// As on a copy-on-write file system, the file cannot be overwritten in place.
		hosttest.Run(t, "find", tr.dirOf(n)+"/lib", "-name", "active-*", "-execdir", "ln", "{}", "{}-snapshot", ";")
	}
	restore := powerCut().inject(t, tr.cluster, tr.regions[0])
	tr.wantStandby(t, 1, takeoverTime)
	for _, n := range survivors {
		status, err := n.admin(t).Status(t.Context())
		explains := func(p api.Problem) bool { return p.Subject == "profile/www" && strings.Contains(p.Text, "disks") }
		if !slices.ContainsFunc(status.Problems, explains) {
			t.Errorf("%s: got %+v, %v, want the reason for the wait", n.address, status.Problems, err)
		}
	}
	for _, n := range survivors {
		hosttest.Run(t, "rm", tr.dirOf(n)+"/lib/ballast")
	}
	tr.awaitActive(t, 1, takeoverTime)
	tr.restartBeforeReturn(t, survivors, restore)
}

// postponeMovesWithHungDisks freezes every node's file system just after a successful dry run. The active region must
// keep serving. A switchover is refused, and a disable moves the service once the disks work again.
func postponeMovesWithHungDisks(t *testing.T, tr *activeTrial) {
	nodes := append(tr.gateways(), tr.regions[2].nodes[0])
	tr.moveData(t, nodes, func(dir string) { hosttest.MountOwnDisk(t, dir) })
	// A restarted node may have been the leader, and an election needs disks. After a lease of 5 s, the dry run shows that
	// there is a new one.
	tr.wantStandby(t, 1, 5*time.Second)
	admin, from, to := nodes[0].admin(t), tr.regions[0].name, tr.regions[1].name
	start, terms := time.Now(), api.ChangeOptions{Reason: "maintenance", Timeout: 20 * time.Second}
	switchover := func(terms api.ChangeOptions) error {
		_, err := admin.Switchover(t.Context(), "www", api.Switchover{Location: to}, terms)
		return err
	}
	if err := switchover(api.ChangeOptions{DryRun: true}); err != nil {
		t.Fatal(err)
	}
	var thaws []func()
	for _, n := range nodes {
		hosttest.Run(t, "fsfreeze", "--freeze", tr.dirOf(n)+"/lib")
		thaw := sync.OnceFunc(func() { hosttest.Run(t, "fsfreeze", "--unfreeze", tr.dirOf(n)+"/lib") })
		defer thaw()
		thaws = append(thaws, thaw)
	}
	if err := switchover(terms); err == nil || !strings.Contains(err.Error(), "disks") {
		t.Errorf("switchover: got %v, want a refusal because of the disks", err)
	}
	_, err := admin.PatchActivation(t.Context(), "www", api.ActivationPatch{Location: &to}, terms)
	if err == nil || !strings.Contains(err.Error(), "disk") {
		t.Errorf("activation: got %v, want a refusal because of the disk", err)
	}
	change, err := admin.PatchLocation(t.Context(), from, api.LocationPatch{DisableGateway: new(true)}, terms)
	if err != nil || change.Durable != 0 {
		t.Errorf("disable: got %+v, %v, want it to be accepted, but saved on no node", change, err)
	}
	if got := tr.order(); len(got) != 1 {
		t.Errorf("got the order %v while no move can be saved, want [0]", got)
	}
	for _, thaw := range thaws {
		thaw()
	}
	tr.awaitActive(t, 1, takeoverTime)
	tr.awaitProblem(t, true, "location_deposed") // the refused switchover would have left a standby
	tr.wantNoFailures(t, tr.endedRequests(t, start))
}

// moveData restarts nodes with their data on file systems of their own.
func (tr *activeTrial) moveData(t *testing.T, nodes []*node, mount func(dir string)) {
	for _, n := range nodes {
		lib := tr.dirOf(n) + "/lib"
		n.Kill()
		hosttest.Run(t, "mv", lib, lib+".old")
		mount(lib)
		hosttest.Run(t, "cp", "-a", lib+".old/.", lib)
		tr.startNode(t, n)
		tr.awaitHealthy(t)
	}
	tr.awaitServed(t, tr.gateways(), time.Now())
}

// fillDisks moves the data of nodes to small file systems, and then uses up the free space.
func (tr *activeTrial) fillDisks(t *testing.T, nodes []*node) {
	const size = 32 << 20
	tr.moveData(t, nodes, func(dir string) {
		hosttest.Run(t, "mount", "--mkdir", "-t", "tmpfs", "-o", "size=32m", "tmpfs", dir)
		t.Cleanup(func() { hosttest.Run(t, "umount", "--lazy", dir) })
	})
	for _, n := range nodes {
		if err := os.WriteFile(tr.dirOf(n)+"/lib/ballast", make([]byte, size), 0o600); !errors.Is(err, syscall.ENOSPC) {
			t.Fatalf("filling the disk: got %v, want ENOSPC", err)
		}
	}
}
