package dnssec

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/dnsserver"
	"meridian/internal/catalogue"
	"meridian/internal/dnssec"
	"meridian/internal/network/dnswire"
	"meridian/internal/storage/secret"
	"meridian/internal/testing/clocktest"
	"meridian/node/base/members"
	"meridian/node/declare/delegation"
	"meridian/node/nodetest"
	"meridian/node/state/publisher"
)

const (
	zone         = dnswire.Name("gtm.corp.zz.")
	unsignedPlan = "name: shop\nzone: gtm.corp.zz\nnameServers: [{name: ns1.gtm.corp.zz, addresses: [127.0.0.1]}]\n"
	signedPlan   = unsignedPlan + "dnssec: {enabled: true, keyTTL: 10s, cacheTime: 20s, propagationDelay: 0s, checkInterval: 2s}\n"
)

// testCluster connects nodes by function calls, and plays the parent zone.
type testCluster struct {
	*testing.T
	nodes     []*testNode
	primary   int
	ds        []*dns.DS
	parentErr error
	lookups   int
	lookupMu  sync.Mutex   // zones are looked up concurrently
	withoutDS dnswire.Name // a second zone, to which ds does not apply

	parents map[dnswire.Name]delegation.ParentDS // the parents of further zones

	unproven, standalone bool
	servers              []delegation.ServerKeys // delegated servers outside the cluster
}

func (c *testCluster) ParentDS(_ context.Context, origin dnswire.Name) (delegation.ParentDS, error) {
	if p, ok := c.parents[origin]; ok {
		return p, nil
	}
	if origin == c.withoutDS {
		return delegation.ParentDS{Servers: []delegation.ServerDS{{}}, Proven: true}, nil
	}
	c.lookupMu.Lock()
	defer c.lookupMu.Unlock()
	if c.lookups++; c.parentErr != nil {
		return delegation.ParentDS{}, c.parentErr
	}
	return delegation.ParentDS{
		Servers: []delegation.ServerDS{{DS: c.ds, TTL: 30}}, Proven: !c.unproven, Enforced: !c.unproven && len(c.ds) > 0,
		NameServers: []dnsserver.NameServer{{Name: "ns1." + zone}},
	}, nil
}

func (c *testCluster) ServerKeys(context.Context, dnswire.Name, []dnsserver.NameServer) []delegation.ServerKeys {
	return c.servers
}

type testNode struct {
	*members.Members
	cluster   *testCluster
	keys      *Keys
	fixture   *nodetest.Fixture
	publisher *publisher.Publisher
	dir       string
	ring      *secret.Ring
	cut       bool
	gossiped  uint64
}

func (n *testNode) Others() (out []members.Registration) {
	for _, other := range n.cluster.nodes {
		r := members.Registration{ID: other.ID(), Node: other.Registered()[0].Node}
		r.Name = other.keys.opts.Node
		if other != n {
			out = append(out, r)
		}
	}
	return out
}

func (n *testNode) Call(ctx context.Context, to cluster.NodeID, method string, body []byte) ([]byte, error) {
	for _, other := range n.cluster.nodes {
		if other.ID() == to && !other.cut && !n.cut {
			return other.Mux[method](ctx, n.ID(), body)
		}
	}
	return nil, errors.New("unreachable")
}

func ringOf(seeds ...byte) *secret.Ring {
	var keys []*secret.Key
	for _, seed := range seeds {
		k, _ := secret.NewKey(bytes.Repeat([]byte{seed}, secret.KeySize))
		keys = append(keys, k)
	}
	return new(secret.NewRing(keys[0], keys[1:]...))
}

func withCluster(t *testing.T, size int, test func(*testCluster)) {
	clocktest.Bubble(t, func(t *testing.T) {
		c := &testCluster{T: t}
		for i := range size {
			c.nodes = append(c.nodes, &testNode{cluster: c, dir: t.TempDir()})
			c.restart(i, unsignedPlan, ringOf(1))
		}
		test(c)
	})
}

func (c *testCluster) restart(i int, document string, ring *secret.Ring) {
	n := c.nodes[i]
	if n.fixture != nil {
		n.fixture.Stop(c)
	}
	f := nodetest.Open(c, n.dir)
	n.fixture, n.Members, n.ring, n.gossiped = f, f.Members, ring, 0
	n.keys, _ = New(Options{
		Node: fmt.Sprint("n", i), NameServer: true, Joins: !c.standalone, Records: f.Records, Members: n,
		Group: f.Group, Logger: f.Logger, Registerer: f.Registry, Event: f.Event,
		Ring:       func() *secret.Ring { return n.ring },
		Delegation: func() Delegation { return c },
	})
	n.keys.FollowRole(roleFunc(func() bool { return c.primary == i }))
	n.publisher = f.Publisher(c, document, publisher.Hooks{ZoneKeys: n.keys.ZoneKeys})
	n.keys.opts.Publisher = n.publisher
}

// apply applies a plan on all nodes, or returns why it is held.
func (c *testCluster) apply(document string, bypass ...string) string {
	c.Helper()
	p := c.nodes[c.primary]
	before := p.publisher.Load().Generation
	next := nodetest.Compile(c, document).WithVersion(intent.PlanVersion{Term: 1, Seq: before.Version.Seq + 1, Hash: document}, "test")
	if held := append(p.keys.CheckUnsigning(c.Context(), before, next, bypass), p.keys.PrepareSigning(c.Context(), before, next, bypass, false)...); held != nil {
		return fmt.Sprint(held)
	}
	c.want(p.keys.Accept(c.Context(), before, next), "[]")
	for i, n := range c.nodes {
		if n.publisher.Apply(next, true, "", nil); n.signs() != next.Service.DNSSECOf(zone).Enabled {
			c.Fatalf("node %d: signs is %v, contrary to the plan", i, n.signs())
		}
	}
	return "applied"
}

func (n *testNode) signs() bool { return n.publisher.Load().ZoneKeys[zone] != nil }

func (n *testNode) problems() string { return fmt.Sprint(n.keys.Problems(n.publisher.Load())) }

// gossipDS passes the node's DS states on if they have changed.
func (n *testNode) gossipDS() {
	if revision := n.keys.dsTable.Ledger.Revision(); revision != n.gossiped && n.keys.storeDS(n.cluster.Context()) == nil {
		n.gossiped = revision
	}
}

// after lets time pass and returns the primary's status.
func (c *testCluster) after(seconds int) api.DNSSECZone {
	for range seconds {
		<-time.After(time.Second)
		for _, n := range c.nodes {
			n.keys.Step(c.Context())
			n.gossipDS()
		}
	}
	status, _ := c.nodes[c.primary].keys.DNSSEC(c.Context())
	return status.Zones[0]
}

func (c *testCluster) publishDS() {
	rr, _ := dns.NewRR(c.after(0).DS[0])
	c.ds = []*dns.DS{rr.(*dns.DS)}
}

func (c *testCluster) rollover(node int, bypass ...string) error {
	_, err := c.nodes[node].keys.StartRollover(c.Context(), "", api.ChangeOptions{Wait: api.WaitNone, Bypass: bypass})
	return err
}

func (c *testCluster) want(got any, part string) {
	c.Helper()
	if !strings.Contains(fmt.Sprint(got), part) {
		c.Fatalf("got %v, want %q", got, part)
	}
}

func TestRolloverAndTurningOff(t *testing.T) {
	withCluster(t, 3, func(c *testCluster) {
		c.want(c.apply(signedPlan), "applied")
		c.want(c.after(19).DS, "[]")
		c.want(c.after(5).State, "awaiting-ds")
		c.want(c.nodes[0].problems(), "warning dnssec_no_ds")
		c.publishDS()
		first := c.after(3)
		c.want(first.State, "secure")

		c.nodes[2].cut = true
		c.want(c.rollover(0), "<nil>")
		c.want(c.rollover(0), "already in progress")
		c.want(c.after(70).Waiting, "node n2 does not respond")
		c.want(c.nodes[1].problems(), "dnssec_rollover_stalled")
		c.want(c.nodes[2].signs(), "true")
		c.nodes[2].cut = false
		c.want(c.after(15).DS, first.DS[0])
		c.primary = 1
		c.restart(1, signedPlan, ringOf(1))
		c.want(c.nodes[1].signs(), "true")
		c.want(c.after(10).Waiting, "replace the old DS record")
		c.publishDS()
		c.want(c.after(29).State, "retiring")
		second := c.after(6)
		if second.State != "secure" || len(second.Keys) != 1 || second.DS[0] == first.DS[0] {
			c.Fatalf("got %+v, want only a new key", second)
		}

		c.want(c.apply(unsignedPlan), "still has a DS record")
		c.want(c.apply(strings.Replace(signedPlan, "true", "true, deleteDS: true", 1)), "applied")
		c.ds, c.parentErr = nil, errors.New("timeout")
		c.want(c.after(40).DS, "[]")
		c.want(c.apply(unsignedPlan), "could not be checked")
		c.parentErr = nil
		c.want(c.apply(unsignedPlan), "may have cached")
		c.want(c.after(49).Waiting, "may have cached")
		c.want(c.after(2).Waiting, "dnssec.enabled: false")
		c.want(c.apply(unsignedPlan), "applied")
		c.want(c.apply(signedPlan), "applied")
		c.want(c.after(19).DS, "[]")
		c.want(c.after(5).DS, second.DS[0])
	})
}

func TestEnablingIsHeld(t *testing.T) {
	for want, breakIt := range map[string]func(*testCluster){
		"n0 has no node.secretsKeyFile": func(c *testCluster) { c.nodes[0].ring = nil },
		"n1 has no node.secretsKeyFile": func(c *testCluster) { c.nodes[1].ring = nil },
		"n1 has a different key":        func(c *testCluster) { c.nodes[1].ring = ringOf(2) },
		"n1 does not respond":           func(c *testCluster) { c.nodes[1].cut = true },
		"DS record for an unknown key":  func(c *testCluster) { c.ds = []*dns.DS{{KeyTag: 1}} },
	} {
		withCluster(t, 2, func(c *testCluster) {
			breakIt(c)
			c.want(c.apply(signedPlan), want)
			c.want(c.after(5).Keys, "[]")
		})
	}
}

func TestEmptyNodeCreatesNoKey(t *testing.T) {
	withCluster(t, 1, func(c *testCluster) {
		c.restart(0, signedPlan, ringOf(1))
		c.want(c.nodes[0].keys.PrepareSigning(c.Context(), nil, nodetest.Compile(c, signedPlan), nil, false), "cluster.join")
		c.want(c.after(60).State, "no-key")
		c.want(c.nodes[0].problems(), "critical dnssec_key_missing")
	})
}

func TestSingleNodeWithoutKeyCanTurnOff(t *testing.T) {
	withCluster(t, 1, func(c *testCluster) {
		c.restart(0, signedPlan, nil)
		c.ds = []*dns.DS{{KeyTag: 1}}
		c.want(c.apply(unsignedPlan), "still has a DS record")
		c.parentErr = errors.New("timeout")
		c.want(c.apply(unsignedPlan), "could not be checked")
		c.wipe(0, signedPlan)
		c.want(c.apply(unsignedPlan), "applied")
	})
}

func TestConcurrentRolloversKeepAllKeys(t *testing.T) {
	withCluster(t, 2, func(c *testCluster) {
		c.apply(signedPlan)
		c.want(errors.Join(c.rollover(0), c.rollover(1)), "<nil>")
		c.after(30) // the primary writes higher versions
		c.nodes[1].keys.poll(c.Context(), c.nodes[1].keys.messages([]dnswire.Name{zone}))
		c.restart(0, signedPlan, ringOf(1))
		c.want(len(c.after(5).Keys), "3")
		c.want(len(c.nodes[1].keys.table.Entries()), "1")
	})
}

func TestReplacingTheSecretsKey(t *testing.T) {
	withCluster(t, 2, func(c *testCluster) {
		c.apply(signedPlan)
		c.restart(0, signedPlan, ringOf(2, 1))
		c.after(30)
		c.want(c.nodes[0].problems(), "dnssec_old_secrets_key")
		c.restart(1, signedPlan, ringOf(1))
		c.want(c.nodes[1].signs(), "true")
		c.restart(1, signedPlan, ringOf(2, 1))
		c.after(6)
		for i, n := range c.nodes {
			c.restart(i, signedPlan, ringOf(2))
			c.want(n.signs(), "true")
		}

		c.restart(0, signedPlan, ringOf(3))
		c.want(c.after(10).Waiting, "cannot be decrypted")
		c.want(c.rollover(0, catalogue.CheckDNSSECKeys), "cannot be decrypted") // n1 still can
		c.restart(1, signedPlan, ringOf(3))
		c.want(c.rollover(0), "no key was created")
		c.want(c.rollover(0, catalogue.CheckDNSSECKeys), "<nil>")
		c.want(c.after(25).State, "awaiting-ds")
	})
}

func TestImportBeforeEnabling(t *testing.T) {
	withCluster(t, 2, func(c *testCluster) {
		var files []api.DNSSECKeyFiles
		var key dnssec.Key
		for _, flags := range []uint16{256, 257} {
			for key = (dnssec.Key{}); key.Public == "" || key.Tag() == 0; key.Flags = flags {
				key, _ = dnssec.Generate("ED25519")
			}
			withCRLF := strings.ReplaceAll(key.Private, "\n", "\r\n")
			files = append(files, api.DNSSECKeyFiles{Public: key.DNSKEY(zone).String() + "\r\n", Private: []byte(withCRLF)})
		}
		c.ds = []*dns.DS{key.DNSKEY(zone).ToDS(dns.SHA384)}
		for _, repeated := range []bool{false, true} {
			if change, err := c.nodes[0].keys.ImportKeys(c.Context(), files, api.ChangeOptions{Wait: api.WaitNone}); err != nil || change.Noop != repeated {
				c.Fatalf("got %+v, %v, want noop to be %v", change, err, repeated)
			}
		}
		c.want(c.apply(signedPlan), "applied")
		status := c.after(2)
		c.want([]string{status.State, status.Keys[0].Role, status.Keys[1].Role}, "secure KSK ZSK")
		stored, err := os.ReadFile(filepath.Join(c.nodes[1].dir, "dnssec.current"))
		_, private, _ := strings.Cut(strings.TrimSpace(key.Private), "PrivateKey: ")
		if err != nil || strings.Contains(fmt.Sprint(string(stored), status, c.nodes[0].fixture.Events()), private) {
			c.Errorf("the private key is visible, or was not stored: %v", err)
		}
		c.ds = []*dns.DS{{KeyTag: 1}}
		c.after(5)
		c.want(c.nodes[1].problems(), "critical dnssec_ds_mismatch")
	})
}

func TestIdleClusterIsQuiet(t *testing.T) {
	withCluster(t, 2, func(c *testCluster) {
		c.apply(unsignedPlan + "dnssec: {enabled: true}\n")
		c.after(600)
		lookups, version := c.lookups, c.nodes[0].keys.record(zone).Version
		c.after(900)
		c.want([]any{c.lookups - lookups, c.nodes[0].keys.record(zone).Version - version}, "[6 0]")
	})
}

func TestClockSkew(t *testing.T) {
	now := time.Now()
	nodes := []polledNode{{name: "a", Now: now.Add(time.Minute)}, {name: "b", Now: now.Add(-time.Hour)}}
	if got := compareNodes(now, nodes, record{}).Skewed; !slices.Equal(got, []string{"b"}) {
		t.Errorf("got %v, want b", got)
	}
}

type roleFunc func() bool

func (f roleFunc) IsPrimary() bool { return f() }
