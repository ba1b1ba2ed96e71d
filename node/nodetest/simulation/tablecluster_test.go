package simulation

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/internal/testing/clocktest"
	"meridian/internal/testing/simnet"
	"meridian/node/base/lifecycle"
	"meridian/node/base/problems"
	"meridian/node/base/replica"
	"meridian/node/base/statefile"
)

// tableCluster replicates one table with pinned trust, on a fake clock and an in-memory network.
type tableCluster struct {
	*testing.T
	declared *replica.AnyTable
	net      *simnet.Network
	nodes    []*tableNode
	author   ed25519.PublicKey            // of the sample record
	key      string                       // likewise
	fault    func(bad *atomic.Bool) error // what a bad disk does
	registry sync.Map                     // intent.Node by address
}

type tableNode struct {
	cluster  *tableCluster
	ip, dir  string
	badDisk  atomic.Bool
	handlers map[string]cluster.Handler
	group    *lifecycle.Group
	state    *statefile.Dir
	set      *replica.Set
	table    *replica.AnyTable
}

func (n *tableNode) Handle(method string, h cluster.Handler) { n.handlers[method] = h }

// records returns the node's copies of the sample record.
func (n *tableNode) records() [][]byte {
	return slices.DeleteFunc(n.table.State().Delta(nil, cluster.MaxBody), func(m []byte) bool {
		return !bytes.Contains(m, n.cluster.author) || !bytes.Contains(m, []byte(n.cluster.key))
	})
}

func runTableCluster(t *testing.T, declared *replica.AnyTable, scenario func(c *tableCluster, a, b *tableNode)) {
	clocktest.Bubble(t, func(t *testing.T) {
		c := &tableCluster{T: t, declared: declared, net: simnet.New(1)}
		defer func() {
			for _, n := range c.nodes {
				c.stop(n)
			}
			time.Sleep(time.Minute) // memberlist ends its last probes only when they time out
		}()
		a, b := c.add(), c.add()
		c.trust(a, b)
		scenario(c, a, b)
	})
}

func (c *tableCluster) add() *tableNode {
	n := &tableNode{cluster: c, ip: fmt.Sprint("10.0.0.", len(c.nodes)+1), dir: memoryDir(c.T)}
	c.nodes = append(c.nodes, n)
	c.start(n)
	return n
}

// open loads a node's data directory.
func (c *tableCluster) open(n *tableNode) {
	log, damage := slog.New(slog.DiscardHandler), &problems.List{}
	n.group, n.handlers = lifecycle.New(log), map[string]cluster.Handler{}
	n.state = must[*statefile.Dir](c.T)(statefile.Open(statefile.Options{
		Path: n.dir, Logger: log, Problems: damage, Event: func(string, string, string, ...any) {},
		Fault: func() error {
			if n.badDisk.Load() {
				return c.fault(&n.badDisk)
			}
			return nil
		},
	}))
	n.set = must[*replica.Set](c.T)(replica.New(replica.Options{Name: n.ip, Label: "test", Pinned: true, Group: n.group, State: n.state, Logger: log}))
	n.table = c.declared.In(n.set)
	if len(damage.All()) > 0 {
		c.Errorf("%s found %+v", n.ip, damage.All())
	}
}

func (c *tableCluster) start(n *tableNode) {
	c.open(n)
	self := intent.Node{ID: intent.NodeID(n.set.ID()), Name: n.ip, Roles: []string{intent.RoleDNS, intent.RoleGateway}, State: intent.Active}
	c.registry.Store(n.ip, self)
	others := func() (out []intent.Node) {
		for ip, other := range c.registry.Range {
			if ip != n.ip {
				out = append(out, other.(intent.Node))
			}
		}
		return out
	}
	n.set.Register(n)
	transport := must[*cluster.Cluster](c.T)(n.set.Bind(cluster.Options{
		Name: n.ip, Bind: n.ip + ":7946", Streams: n.ip + ":7947", Keys: [][]byte{make([]byte, 32)},
		Network: c.net.Host(n.ip), Handlers: n.handlers, Trusted: n.set.Trusted,
		Roster: func() (peers []cluster.Peer) {
			for _, o := range others() {
				peers = append(peers, cluster.Peer{ID: cluster.NodeID(o.ID), Gossip: o.Name + ":7946", Streams: o.Name + ":7947"})
			}
			return peers
		},
	}, others))
	n.group.OnStop("cluster", transport.Shutdown)
	must[any](c.T)(nil, transport.Start())
	n.set.Start()
}

func (c *tableCluster) stop(n *tableNode) {
	n.badDisk.Store(false)
	must[any](c.T)(nil, n.group.Stop(context.Background()))
	n.state.Close()
}

// trust lists exactly two nodes under nodeKeys, and waits until both have all records.
func (c *tableCluster) trust(a, b *tableNode) {
	for _, n := range []*tableNode{a, b} {
		n.set.SetNodeKeys([]cluster.NodeID{a.set.ID(), b.set.ID()})
	}
	if c.heal(); !a.set.Complete() || !b.set.Complete() {
		c.Error("a node has not fetched the records")
	}
}

func (c *tableCluster) partition(a, b *tableNode) {
	c.net.Split([]string{a.ip}, []string{b.ip})
	time.Sleep(30 * time.Second)
}

func (c *tableCluster) heal() {
	c.net.Heal()
	time.Sleep(30 * time.Second)
}

func (c *tableCluster) batch(n *tableNode) replica.Batch {
	d := sampleRecord(c.T, c.declared.Kind, n.set)
	c.author, c.key = n.set.PublicKey(), d.Key
	return replica.Batch{Drafts: []cluster.Draft{d}, Change: &api.Change{At: time.Now()}}
}

// commit commits the sample record, and expects that within the default timeout it is
// confirmed with at least so many stored copies.
func (c *tableCluster) commit(n *tableNode, copies int) api.Change {
	c.Helper()
	const timeout = 10 * time.Second
	start := time.Now()
	change := must[*replica.Change](c.T)(n.table.Commit(c.Context(), c.batch(n))).Await(c.Context(), api.WaitReachable, timeout)
	if !change.Reached || change.Durable < copies || time.Since(start) >= timeout {
		c.Errorf("after %v: got %+v, want it confirmed with %d copies", time.Since(start), change, copies)
	}
	return change
}

func (c *tableCluster) want(when string, want bool, nodes ...*tableNode) {
	c.Helper()
	for _, n := range nodes {
		if got := len(n.records()) == 1; got != want {
			c.Errorf("%s: %s has the record: got %v, want %v", when, n.ip, got, want)
		}
	}
}

// wantStored checks what the nodes would find on their disks if they crashed now.
func (c *tableCluster) wantStored(want bool, nodes ...*tableNode) {
	c.Helper()
	synctest.Wait()
	for _, n := range nodes {
		restarted := &tableNode{cluster: c, ip: n.ip, dir: memoryDir(c.T)}
		must[any](c.T)(nil, os.CopyFS(restarted.dir, os.DirFS(n.dir)))
		c.open(restarted)
		c.want("after a crash", want && c.declared.File != "", restarted)
		c.stop(restarted)
	}
}

// backdateFiles moves back the save times in a node's state files, which is what it sees if
// it boots with its clock ahead.
func (c *tableCluster) backdateFiles(n *tableNode, by time.Duration) {
	for _, path := range must[[]string](c.T)(filepath.Glob(filepath.Join(n.dir, "*.current"))) {
		file := must[[]byte](c.T)(os.ReadFile(path))
		binary.BigEndian.PutUint64(file[12:], binary.BigEndian.Uint64(file[12:])-uint64(by))
		sum := sha256.Sum256(slices.Concat(file[:28], []byte(strings.TrimSuffix(filepath.Base(path), ".current")), file[60:]))
		copy(file[28:], sum[:])
		must[any](c.T)(nil, os.WriteFile(path, file, 0o600))
	}
}

// passFakeTime lets time pass on the fake clock.
func passFakeTime(d time.Duration) { time.Sleep(d) }
