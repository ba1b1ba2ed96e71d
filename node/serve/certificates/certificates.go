package certificates

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/cluster"
	"meridian/configs"
	"meridian/gateway/servercert"
	"meridian/internal/catalogue"
	"meridian/internal/network/dnswire"
	"meridian/internal/storage/secret"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members"
	"meridian/node/base/replica"
	"meridian/node/state/snapshot"
)

// Certificates holds the service's certificates, and orders those that this node is
// responsible for. It implements admin.CertificateSource.
type Certificates struct {
	opts        Options
	sealed      *replica.Table[secret.Secret]
	members     members.View
	group       *lifecycle.Group
	log         *slog.Logger
	event       func(kind, subject, format string, args ...any)
	lookupCNAME LookupCNAME
	orders      *prometheus.CounterVec

	lookupDelegation LookupDelegation

	table   atomic.Pointer[table]
	changed chan struct{} // signals that records have changed

	mu         sync.Mutex // held while records are read or written
	records    map[secret.Name]*hostRecord
	versions   map[secret.Name]recordVersion // the version of each record that is in records
	decryptErr error                         // nil if all records can be decrypted

	registering sync.Mutex // held while the account is registered

	tasksMu   sync.Mutex
	running   map[string]bool      // running tasks
	notBefore map[string]time.Time // earliest time at which each task may start again
}

// Options are the parameters of New. All are required.
type Options struct {
	Node       string // name of this node
	Version    string // version of the program, for the User-Agent header
	Gateway    bool   // whether this node runs a gateway
	Records    *replica.Set
	Members    members.View
	Owners     members.Owners
	Challenges Challenges
	Group      *lifecycle.Group
	Logger     *slog.Logger
	Registerer prometheus.Registerer
	Event      func(kind, subject, format string, args ...any)

	Allowed func(netip.Addr) error // checks the addresses of certificate authorities

	TimeFor func(now, notBefore, notAfter time.Time) time.Time // see Validity

	Live   func() *snapshot.Live                     // returns nil until there is a plan
	Ring   func() *secret.Ring                       // returns nil if this node has no keys
	Secret func(name string) (value string, ok bool) // looks up the external account key
	Files  func() []servercert.State                 // certificates that the gateway loads from files

	Changed func() // called after the results of Get have changed
}

// LookupCNAME returns the target of the CNAME record at name, or "" if there is none.
type LookupCNAME func(ctx context.Context, name dnswire.Name) (dnswire.Name, error)

// Challenges publishes temporary TXT records on all name servers.
type Challenges interface {
	Set(ctx context.Context, name dnswire.Name, text string, until time.Time) error
	Delete(ctx context.Context, name dnswire.Name, text string) error
}

// recordVersion identifies a version of a record and the keys that decrypted it.
type recordVersion struct {
	version uint64
	author  string
	ring    *secret.Ring
}

// Results of orders.
const resultDone, resultFailed = "done", "failed"

// New returns the Certificates of a node. It serves the stored certificates as soon as
// there is a plan.
func New(o Options) (*Certificates, error) {
	out := &Certificates{
		opts: o, sealed: declare(o.Records), members: o.Members, group: o.Group, log: o.Logger, event: o.Event, changed: make(chan struct{}, 1),
		records: map[secret.Name]*hostRecord{}, versions: map[secret.Name]recordVersion{}, running: map[string]bool{}, notBefore: map[string]time.Time{},
		orders: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "meridian_certificate_orders_total", Help: "Number of attempts by this node to obtain a certificate, by result.",
		}, []string{"result"}),
	}
	for _, result := range []string{resultDone, resultFailed} {
		out.orders.WithLabelValues(result)
	}
	out.sealed.Any.Watch(replica.Watcher{Changed: func() { lifecycle.Signal(out.changed) }})
	out.table.Store(newTable(nil, nil))
	if err := errors.Join(o.Registerer.Register(out.orders), o.Registerer.Register(newValidityCollector(out))); err != nil {
		return nil, fmt.Errorf("registering metrics: %w", err)
	}
	return out, nil
}

// Start begins to follow changes to the records and to order certificates.
func (c *Certificates) Start(lookupCNAME LookupCNAME, lookupDelegation LookupDelegation) {
	c.lookupCNAME, c.lookupDelegation = lookupCNAME, lookupDelegation
	c.group.OnSignal("certificate records", c.changed, 100*time.Millisecond, c.Refresh)
	c.group.Every("certificate orders", time.Second, c.Step)
}

// Follow updates the served certificates when the plan changes. It must be called after
// each publish.
func (c *Certificates) Follow(prev, next *snapshot.Live) {
	if prev == nil || prev.Service != next.Service {
		c.Refresh()
	}
}

// plan returns the certificates section of the active plan, or nil if there is none.
func (c *Certificates) plan() *configs.Certificates {
	if l := c.opts.Live(); l != nil {
		return l.Service.Certificates
	}
	return nil
}

// Refresh reads the records that have changed and starts to serve their certificates.
func (c *Certificates) Refresh() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.refresh()
}

func (c *Certificates) refresh() {
	ring := c.opts.Ring()
	if ring == nil {
		return
	}
	c.decryptErr = nil
	for _, e := range c.sealed.Entries() {
		s, now := e.Value, recordVersion{e.Value.Version, e.Value.Author, ring}
		if !isHost(s.Name) || c.versions[s.Name] == now {
			continue
		}
		it := (*hostRecord)(nil)
		if !s.Deleted {
			var err error
			if it, err = decryptRecord(ring, s); err != nil {
				c.decryptErr = err
				continue
			}
		}
		c.records[s.Name], c.versions[s.Name] = it, now
	}
	c.rewriteDiscarded()
	var hosts []string
	if p := c.plan(); p != nil {
		hosts = p.Hosts
	}
	if next := newTable(hosts, c.records); !c.table.Swap(next).equal(next) {
		c.opts.Changed()
	}
}

// rewriteDiscarded signs the certificates again that were discarded with their author.
// Gateways need them until they are renewed.
func (c *Certificates) rewriteDiscarded() {
	for name, it := range c.records {
		if it != nil && len(c.sealed.Of(string(name))) == 0 {
			_ = c.write(name, it) // it fails if another node was faster
		}
	}
}

// record returns the record of a host, or an empty record if there is none.
func (c *Certificates) record(host string) *hostRecord {
	c.mu.Lock()
	defer c.mu.Unlock()
	if it := c.records[hostName(host)]; it != nil {
		return it
	}
	return &hostRecord{Host: host}
}

// allRecords lists the records of all hosts.
func (c *Certificates) allRecords() []*hostRecord {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(slices.Collect(maps.Values(c.records)), func(it *hostRecord) bool { return it == nil })
}

// update writes a new version of a host's record. edit receives a copy of the latest
// version.
func (c *Certificates) update(host string, edit func(*hostRecord)) (*hostRecord, error) {
	defer c.store() // runs after the lock is released, because disks may be slow
	c.mu.Lock()
	defer c.mu.Unlock()
	c.refresh()
	next := hostRecord{Host: host}
	if last := c.records[hostName(host)]; last != nil {
		next = *last
	}
	edit(&next)
	if err := c.write(hostName(host), &next); err != nil {
		return nil, fmt.Errorf("storing the certificate for %s: %w", host, err)
	}
	c.refresh()
	return &next, nil
}

// remove deletes the record of a host on all nodes.
func (c *Certificates) remove(host string) error {
	defer c.store()
	c.mu.Lock()
	defer c.mu.Unlock()
	defer c.refresh()
	return c.publish(secret.Delete(hostName(host), c.origin(hostName(host))))
}

// errNoKey means that this node can neither decrypt nor encrypt records.
var errNoKey = errors.New("this node has no node.secretsKeyFile")

// open decrypts the named record into value. If the record does not exist, value is
// left unchanged.
func (c *Certificates) open(name secret.Name, value any) error {
	ring := c.opts.Ring()
	if ring == nil {
		return errNoKey
	}
	versions := c.sealed.Of(string(name))
	if len(versions) == 0 {
		return nil
	}
	clear, err := ring.Open(versions[0].Value)
	if err != nil {
		return err
	}
	return json.Unmarshal(clear, value)
}

// write encrypts a record and sends it to all nodes.
func (c *Certificates) write(name secret.Name, value any) error {
	ring := c.opts.Ring()
	if ring == nil {
		return errNoKey
	}
	clear, err := json.Marshal(value)
	if err != nil {
		return err
	}
	s, err := ring.Current().Seal(name, clear, c.origin(name))
	if err != nil {
		return err
	}
	return c.publish(s)
}

// origin returns the metadata for the next version of a record.
func (c *Certificates) origin(name secret.Name) secret.Origin {
	version := uint64(1)
	for _, e := range c.sealed.Of(string(name)) {
		version = e.Value.Version + 1
	}
	return secret.Origin{Version: version, At: time.Now(), By: "certificates", Author: string(c.sealed.Any.ID())}
}

func (c *Certificates) publish(s secret.Secret) error {
	body, err := s.Encode()
	if err != nil {
		return err
	}
	draft := cluster.Draft{Key: string(s.Name), Version: cluster.Version{Major: s.Version}, Body: body}
	_, err = c.sealed.Any.Commit(c.group.Context(), replica.Batch{Drafts: []cluster.Draft{draft}, Bypass: []string{catalogue.CheckStored}})
	return err
}

// store waits until the records are on disk. Errors are logged and otherwise ignored, because
// the certificates can still be served.
func (c *Certificates) store() { _ = c.sealed.Any.Save() }
