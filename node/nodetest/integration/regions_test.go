package integration

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/configs/nodefile"
	"meridian/internal/testing/porttest"
	"meridian/node"
	"meridian/node/base/members/nodereport"
	"meridian/node/observe/readiness"
	"meridian/node/state/snapshot"
)

// member is a node of a cluster in this process.
type member struct {
	*node.Node
	files    *nodeDir
	name     string // of the node
	location string // id
	display  string
	roles    string
	lines    []string // additional lines of the node file
	edit     func(*node.Options)
	backend  *httptest.Server
}

// regionSet is a cluster in this process, on loopback.
type regionSet struct {
	list []*member
	join string // gossip address of the first node
	key  string // unique gossip key, so that the cluster cannot merge with that of a test that reuses a port
}

// threeRegions are the nodes of most tests: name servers without gateways.
func threeRegions() []*member {
	return []*member{
		{name: "us-1", location: "westus2", display: "West US 2", roles: "dns"},
		{name: "eu-1", location: "westeurope", display: "West Europe", roles: "dns"},
		{name: "jp-1", location: "japaneast", display: "Japan East", roles: "dns"},
	}
}

// withGateways gives nodes a gateway each, at an address of its own.
func withGateways(list []*member) []*member {
	for _, r := range list {
		r.roles = "dns, gateway"
	}
	return list
}

// threePlaces is a plan with external gateways.
const threePlaces = head + `
locations:
  - {name: West US 2, primary: true, gateways: [{name: w1, addresses: [192.0.2.10]}]}
  - {name: West Europe, gateways: [{name: e1, addresses: [192.0.2.20]}]}
  - {name: Japan East, gateways: [{name: j1, addresses: [192.0.2.30]}]}
profiles:
  - {name: contoso, trafficRoutingMethod: Performance, ttl: 1}
safety: {minEnabledLocations: 1}
`

// ownGateways is a plan whose gateways register themselves.
const ownGateways = head + `
locations:
  - {name: West US 2, primary: true}
  - {name: West Europe}
  - {name: Japan East}
profiles:
  - {name: contoso, trafficRoutingMethod: Performance, ttl: 1}
`

// startRegions starts nodes; the first has the document, the others wait for it.
// It returns when all are ready and serve the plan of term 1.
func startRegions(t *testing.T, service string, list []*member) *regionSet {
	t.Helper()
	c := &regionSet{list: list, join: porttest.Reserve(t, "127.0.0.1").String(), key: randomKey()}
	for i, r := range list {
		text := ""
		if i == 0 {
			text = service
		}
		r.files = newNodeDir(t, text)
		r.files.write(t, "gossip.key", c.key)
		r.files.write(t, "secrets.key", strings.Repeat("1e", 32)+"\n")
		if i > 0 {
			must[struct{}](t)(struct{}{}, os.Remove(r.files.path("service.yaml")))
		}
		name := r.name
		r.backend = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, name) }))
		t.Cleanup(r.backend.Close)
		c.up(t, r)
	}
	t.Cleanup(func() { c.down(t, list...) })
	for _, r := range list {
		wait(t, "the first plan at "+r.name, func() bool { return r.seq() >= 1 })
		r.State.Publisher.Flush() // its gateway follows a moment later
		wait(t, "all nodes at "+r.name, func() bool { return len(r.Base.Members.Registered()) == len(list) })
	}
	c.awaitReady(t)
	return c
}

// awaitReady waits until all nodes are ready, and each knows that the others are. On a busy machine,
// Start can return before a node has the records. Until then, it relays requests and refuses queries.
func (c *regionSet) awaitReady(t *testing.T) {
	t.Helper()
	if len(c.list) == 1 {
		return // a node's records are not complete until it has met another node
	}
	for _, r := range c.list {
		r.awaitReady(t)
	}
	for _, r := range c.list {
		for _, other := range c.list {
			wait(t, r.name+" to learn that "+other.name+" has the records", func() bool {
				report, known := r.Base.Members.Reports()[other.Base.Members.ID()]
				return known && !slices.ContainsFunc(report.Readiness.Missing, func(n nodereport.Need) bool { return n.Key == readiness.RecordsKey })
			})
		}
		wait(t, r.name+" to see all nodes as ready", func() bool {
			r.Observe.Readiness.Update()
			return len(r.Observe.Readiness.State().Problems(time.Now())) == 0
		})
		r.State.Publisher.Flush()
	}
}

func randomKey() string {
	key := make([]byte, 32)
	_, _ = rand.Read(key) // never fails
	return hex.EncodeToString(key) + "\n"
}

// up starts a node that is not running.
func (c *regionSet) up(t *testing.T, r *member) {
	t.Helper()
	o := r.files.options(t)
	o.Config = must[*nodefile.Node](t)(nodefile.Parse(r.files.path("node.yaml"), []byte(c.file(r)), func(string) (string, bool) { return "", false }))
	o.Logger = slog.New(slog.NewTextHandler(&r.files.log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	if r.edit != nil {
		r.edit(&o)
	}
	n, err := node.New(o)
	if err != nil {
		t.Fatalf("%s: new: %v", r.name, err)
	}
	r.Node = n
	if err := n.Start(); err != nil {
		t.Fatalf("%s: start: %v", r.name, err)
	}
}

// file is the node file of a region.
func (c *regionSet) file(r *member) string {
	number := slices.Index(c.list, r) + 1
	own := ownAddress() + ":0"
	bind := own
	if number == 1 {
		bind = c.join // the other nodes join through this address
	}
	lines := []string{
		fmt.Sprintf("node: {name: %s, location: %s, roles: [%s], dataDir: data, secretsKeyFile: secrets.key}", r.name, r.display, r.roles),
		`resolver: {servers: ["127.0.0.1:9"]}`,
	}
	if strings.Contains(r.roles, "dns") {
		lines = append(lines, `dns: {listen: ["127.0.0.1:0"]}`)
	}
	gateway := `gateway: {peer: "` + own + `"}`
	if strings.Contains(r.roles, "gateway") {
		gateway = fmt.Sprintf(`gateway: {listen: [{address: "127.0.1.%d:0"}], lateRequestTimeout: 0s, peer: "%s", backend: "%s"}`,
			number, own, r.backend.URL)
	}
	join := ""
	if number > 1 {
		join = `join: ["` + c.join + `"], `
	}
	lines = append(lines, gateway, fmt.Sprintf(`cluster: {bind: "%s", %skeyFile: gossip.key}`, bind, join))
	if number == 1 {
		lines = append(lines, "service: service.yaml")
	}
	return strings.Join(append(lines, r.lines...), "\n") + "\n"
}

// addressesGiven counts the calls of ownAddress.
var addressesGiven atomic.Uint32

// ownAddress returns an unused loopback address. Peers keep calling a stopped node, so on a shared
// address they could reach another test that reuses the port.
func ownAddress() string {
	n := addressesGiven.Add(1)
	return fmt.Sprintf("127.6.%d.%d", n/250%250, n%250+1)
}

// down stops nodes, all at once.
func (c *regionSet) down(t *testing.T, list ...*member) {
	t.Helper()
	var all sync.WaitGroup
	for _, r := range list {
		if r.Node == nil {
			continue
		}
		all.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
			defer cancel()
			if err := r.Shutdown(ctx); err != nil {
				t.Errorf("%s: shutdown: %v", r.name, err)
			}
		})
	}
	all.Wait()
	for _, r := range list {
		r.Node = nil
	}
}

// seq returns the sequence number of the active plan, or 0 if it is not committed.
func (r *member) seq() uint64 {
	if l := r.State.Publisher.Load(); l != nil && !l.Provisional() {
		return l.Version.Seq
	}
	return 0
}

func (r *member) term() uint64 { return r.State.Publisher.Load().Version.Term }

// contoso returns the node's answer for the gateway profile.
func (r *member) contoso(t *testing.T) string {
	t.Helper()
	return addrs(t, r.Node, "contoso.gtm.test.")
}

// awaitReachable waits until all nodes see each other as alive and know each other's ports. A restarted
// node's registration, with its new ports, may arrive after gossip has seen it.
func (c *regionSet) awaitReachable(t *testing.T) {
	t.Helper()
	for _, r := range c.list {
		wait(t, r.name+" sees the others alive", func() bool { return len(r.Base.Members.Reachable()) == len(c.list)-1 })
		for _, other := range c.list {
			wait(t, r.name+" has the address of "+other.name, func() bool { return r.streamsOf(other) == other.streamsOf(other) })
		}
	}
}

// awaitPlan waits until all running nodes, and their gateways, serve the plan with a sequence number.
// Any node can be the last to apply a plan, even the primary.
func (c *regionSet) awaitPlan(t *testing.T, seq uint64) {
	t.Helper()
	for _, r := range c.list {
		if r.Node != nil {
			wait(t, fmt.Sprintf("plan %d at %s", seq, r.name), func() bool { return r.seq() == seq })
			r.State.Publisher.Flush()
		}
	}
}

// awaitGateways waits until all nodes are reachable, and each answers with the gateways of all others.
func (c *regionSet) awaitGateways(t *testing.T) {
	t.Helper()
	c.awaitReachable(t)
	for _, r := range c.list {
		for i, other := range c.list {
			wait(t, "the gateway of "+other.name+" in the answers of "+r.name, func() bool {
				return slices.Contains(strings.Fields(r.answers(t, other.location)), fmt.Sprintf("127.0.1.%d", i+1))
			})
		}
		r.State.Publisher.Flush()
	}
}

// streamsOf returns the address at which r calls another node.
func (r *member) streamsOf(other *member) string {
	registered, _ := r.Base.Members.Directory().Node(intent.NodeID(other.Base.Members.ID()))
	return registered.Streams
}

// awaitNoSuspects waits until gossip suspects no node. Suspicions occur on a busy machine, and show a node as
// unreachable.
func (c *regionSet) awaitNoSuspects(t *testing.T) {
	t.Helper()
	for _, r := range c.list {
		if r.Node != nil {
			r.awaitNoSuspects(t)
		}
	}
}

func (r *member) awaitNoSuspects(t *testing.T) {
	t.Helper()
	wait(t, r.name+" suspects nobody", func() bool {
		for _, m := range r.Base.Members.Gossip() {
			if m.State == "suspect" {
				return false
			}
		}
		return true
	})
}

// operatorTerms returns the usual terms of an operator's request.
func operatorTerms() api.ChangeOptions {
	return api.ChangeOptions{By: "alice", Reason: "test", Wait: api.WaitReachable, Timeout: patience}
}

// setDisabled disables or enables a location.
func (r *member) setDisabled(t *testing.T, location string, off bool, terms api.ChangeOptions) (api.Change, error) {
	t.Helper()
	r.awaitNoSuspects(t)
	return r.Node.Declare.Overrides.Switch(t.Context(), []api.Switch{{
		Object: "location/" + location, Property: "disableGateway", Text: snapshot.BoolText(off),
	}}, terms)
}

// mustSetDisabled calls setDisabled and fails the test on an error.
func (r *member) mustSetDisabled(t *testing.T, location string, off bool) api.Change {
	t.Helper()
	out, err := r.setDisabled(t, location, off, operatorTerms())
	if err != nil {
		t.Fatalf("%s: disableGateway %v of %s: %v", r.name, off, location, err)
	}
	return out
}

// kindOf is the kind of an API error; empty for none.
func kindOf(err error) api.Kind {
	if fault, ok := errors.AsType[*api.Error](err); ok {
		return fault.Kind
	}
	return ""
}

// wantRefusal checks the kind and text of an error.
func wantRefusal(t *testing.T, what string, err error, kind api.Kind, text string) {
	t.Helper()
	if err == nil || kindOf(err) != kind || !strings.Contains(err.Error(), text) {
		t.Errorf("%s: got %v, want %v with %q", what, err, kind, text)
	}
}
