package simulation

import (
	"context"
	"encoding/binary"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/configs/nodefile"
	"meridian/internal/testing/longtest"
	"meridian/node"
	"meridian/node/base/replica"
)

// TestTables is the conformance test of replicated state. It runs every table that a node
// declares through the same faults, and derives the expected results from the declaration.
func TestTables(t *testing.T) {
	longtest.SampleUnderRace(t)
	for _, table := range declaredTables(t) {
		for name, scenario := range map[string]func(c *tableCluster, a, b *tableNode){
			"restart": tableRestart, "partition": tablePartition, "wrong clock": tableWrongClock,
			"slow disk": tableSlowDisk, "author removed": tableAuthorRemoved,
			"full disk": tableBadDisk(func(*atomic.Bool) error { return syscall.ENOSPC }),
			"frozen disk": tableBadDisk(func(bad *atomic.Bool) error {
				for bad.Load() {
					passFakeTime(time.Second)
				}
				return nil
			}),
		} {
			t.Run(string(table.Kind)+"/"+name, func(t *testing.T) { runTableCluster(t, table, scenario) })
		}
	}
}

// declaredTables returns the tables of a node that is created but never started.
func declaredTables(t *testing.T) []*replica.AnyTable {
	const nodeFile = `
node: {name: a-1, location: West US 2, roles: [dns, probe, admin], dataDir: data}
dns: {listen: ["127.0.0.1:0"]}
resolver: {servers: ["127.0.0.1:9"]}
admin: {listen: "127.0.0.1:0"}
service: service.yaml
`
	dir := t.TempDir()
	must[int](t)(0, os.WriteFile(filepath.Join(dir, "service.yaml"), []byte(threePlaces), 0o600))
	config := must[*nodefile.Node](t)(nodefile.Parse(filepath.Join(dir, "node.yaml"), []byte(nodeFile), os.LookupEnv))
	n := must[*node.Node](t)(node.New(node.Options{
		Config: config, Version: "test", Test: node.TestOptions{Atlas: smallAtlas},
	}))
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if err := n.Shutdown(ctx); err != nil {
		t.Errorf("shutdown: %v", err)
	}
	return n.Base.Records.Tables()
}

func tableRestart(c *tableCluster, a, b *tableNode) {
	c.commit(a, 2)
	c.wantStored(true, a, b)
	c.stop(b)
	b.dir = c.TempDir()
	c.start(b)
	if b.set.Complete() {
		c.Error("a node with an empty disk claims to have all records")
	}
	c.trust(a, b)
	c.want("on a rebuilt node", true, b)
}

func tablePartition(c *tableCluster, a, b *tableNode) {
	c.partition(a, b)
	c.commit(a, 1)
	c.want("in the partition", false, b)
	c.stop(a) // which ends its pushes
	if c.start(a); a.table.File == "" {
		c.commit(a, 1)
	}
	c.heal()
	c.want("after the partition", true, a, b)
	c.wantStored(true, a, b)
}

// tableWrongClock starts a node with a wrong clock, and out of reach of the other.
func tableWrongClock(c *tableCluster, a, b *tableNode) {
	written := time.Now()
	c.commit(a, 2)
	for _, ahead := range []time.Duration{9 * time.Hour, -9 * time.Hour} {
		c.stop(b)
		c.partition(a, b)
		c.backdateFiles(b, ahead)
		c.start(b)
		matters := b.table.State().Estimated()
		for _, message := range b.records() { // as in a repair by gossip
			a.table.State().Merge(message)
		}
		c.heal()
		c.want("after the start", true, a, b)
		for _, n := range []*tableNode{a, b} {
			ms, _ := binary.Uvarint(n.records()[0])
			if age := time.Duration(ms) * time.Millisecond; matters && (age-time.Since(written)).Abs() > time.Second {
				c.Errorf("with a clock %v ahead: got age %v on %s, want %v", ahead, age, n.ip, time.Since(written))
			}
		}
	}
}

func tableSlowDisk(c *tableCluster, a, b *tableNode) {
	c.fault = func(*atomic.Bool) error {
		passFakeTime(3 * time.Second)
		return nil
	}
	a.badDisk.Store(true)
	b.badDisk.Store(true)
	time.AfterFunc(100*time.Millisecond, func() { c.want("before any disk has responded", true, a, b) })
	c.commit(a, 1)
	passFakeTime(time.Second)
	c.wantStored(true, a, b)
}

func tableBadDisk(fault func(*atomic.Bool) error) func(*tableCluster, *tableNode, *tableNode) {
	return func(c *tableCluster, a, b *tableNode) {
		c.fault = fault
		if a.table.File != "" {
			c.partition(a, b)
			a.badDisk.Store(true)
			if _, err := a.table.Commit(c.Context(), c.batch(a)); kindOf(err) != api.Unavailable {
				c.Errorf("got %v for a change that no node can store, want it refused", err)
			}
			if passFakeTime(time.Second); a.state.Disk().Failed() == nil {
				c.Error("the disk is not reported")
			}
			a.badDisk.Store(false)
			c.heal()
			c.want("after a refused change", false, a, b)
			c.wantStored(false, a, b)
		}
		a.badDisk.Store(true)
		c.commit(a, 1)
		c.want("with one good disk", true, a, b)
		a.badDisk.Store(false)
		passFakeTime(10 * time.Second)
		c.wantStored(true, a, b)
	}
}

func tableAuthorRemoved(c *tableCluster, a, b *tableNode) {
	c.commit(a, 2)
	c.stop(a)
	kept := !c.declared.DropWithAuthor
	for range 2 { // the node that retires the author is replaced too
		next := c.add()
		c.trust(b, next)
		c.want("after the author was retired", kept, b, next)
		c.wantStored(kept, b, next)
		c.stop(b)
		b = next
	}
	last := c.add()
	c.trust(b, last)
	listed, _ := b.set.WrittenBy(c.Context(), a.set.ID())
	if (len(listed) == 1) != kept {
		c.Errorf("got %v as the records to discard", listed)
	}
	must[*replica.Change](c.T)(b.set.Discard(c.Context(), a.set.ID(), listed, api.Change{}, nil))
	passFakeTime(time.Second)
	c.want("after the author was discarded", false, b, last)
	c.wantStored(false, b, last)
}
