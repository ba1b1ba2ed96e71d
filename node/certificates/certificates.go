package certificates

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/cluster"
	"meridian/configs"
	"meridian/gateway"
	"meridian/internal/network/dnswire"
	"meridian/internal/storage/secret"
	"meridian/node/base"
	"meridian/node/current"
	"meridian/node/members"
	"meridian/node/replica"
)

// Certificates holds the certificates of the service, and orders them when it is
// this node's turn. It implements admin.CertificateSource.
type Certificates struct {
	*base.Base
	members    *members.Members
	current    *current.Publisher
	challenges Challenges
	sources    Sources
	orders     *prometheus.CounterVec

	table atomic.Pointer[table]
	news  chan struct{} // records have changed

	mu     sync.Mutex // held while records are read or written
	items  map[secret.Name]*item
	read   map[secret.Name]edition // what was read of each record
	locked error                   // why records cannot be opened; nil: all can

	registering sync.Mutex // held while the account is registered

	working sync.Mutex
	busy    map[string]bool      // tasks that run
	next    map[string]time.Time // when this node may begin a task again
}

// Sources are what certificates take from other parts of the node.
type Sources struct {
	Ring   func() *secret.Ring                                       // opens the records; nil: this node has no keys
	Secret func(name string) (value string, ok bool)                 // of the plan
	Alias  func(context.Context, dnswire.Name) (dnswire.Name, error) // where a CNAME record leads; empty: there is none
	Files  func() []gateway.CertificateState                         // of this node's gateway
}

// Challenges answers TXT records at all name servers for a while.
type Challenges interface {
	Set(ctx context.Context, name dnswire.Name, text string, until time.Time) error
	Delete(ctx context.Context, name dnswire.Name, text string) error
}

// edition is a version of a record, and the keys that it was opened with.
type edition struct {
	version uint64
	author  string
	ring    *secret.Ring
}

// Results of orders.
const resultDone, resultFailed = "done", "failed"

// New makes the certificates of a node. It has those on its disk once there is a plan.
func New(m *members.Members, c *current.Publisher, ch Challenges, from Sources) (*Certificates, error) {
	out := &Certificates{
		Base: m.Base, members: m, current: c, challenges: ch, sources: from, news: make(chan struct{}, 1),
		items: map[secret.Name]*item{}, read: map[secret.Name]edition{}, busy: map[string]bool{}, next: map[string]time.Time{},
		orders: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "meridian_certificate_orders_total", Help: "Attempts of this node to obtain a certificate, by result.",
		}, []string{"result"}),
	}
	for _, result := range []string{resultDone, resultFailed} {
		out.orders.WithLabelValues(result)
	}
	out.table.Store(newTable(nil, nil))
	if err := errors.Join(m.Registry.Register(out.orders), m.Registry.Register(newGauge(out))); err != nil {
		return nil, fmt.Errorf("registering metrics: %w", err)
	}
	return out, nil
}

// Start follows the records of other nodes, and orders what is due.
func (c *Certificates) Start() {
	c.Whenever("certificate records", c.news, 100*time.Millisecond, c.Refresh)
	c.Every("certificate orders", time.Second, c.Step)
}

// Changed has the records read again, soon.
func (c *Certificates) Changed() {
	select {
	case c.news <- struct{}{}:
	default: // a refresh is pending
	}
}

// Follow takes over the names of a plan. The publisher calls it after each publish.
func (c *Certificates) Follow(prev, next *current.Live) {
	if prev == nil || prev.Service != next.Service {
		c.Refresh()
	}
}

// plan is what the plan in service says about certificates; nil: nothing.
func (c *Certificates) plan() *configs.Certificates {
	if l := c.current.Load(); l != nil {
		return l.Service.Certificates
	}
	return nil
}

// Refresh reads the records that have changed, and puts their certificates into
// service.
func (c *Certificates) Refresh() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.refresh()
}

func (c *Certificates) refresh() {
	ring := c.sources.Ring()
	if ring == nil {
		return
	}
	c.locked = nil
	for _, e := range c.members.Replicas.Certificates.Entries() {
		s, now := e.Value, edition{e.Value.Version, e.Value.Author, ring}
		if !isHost(s.Name) || c.read[s.Name] == now {
			continue
		}
		it := (*item)(nil)
		if !s.Deleted {
			var err error
			if it, err = openItem(ring, s); err != nil {
				c.locked = err
				continue
			}
		}
		c.items[s.Name], c.read[s.Name] = it, now
	}
	var hosts []string
	if p := c.plan(); p != nil {
		hosts = p.Hosts
	}
	c.table.Store(newTable(hosts, c.items))
}

// item is what is known of a host; never nil.
func (c *Certificates) item(host string) *item {
	c.mu.Lock()
	defer c.mu.Unlock()
	if it := c.items[hostName(host)]; it != nil {
		return it
	}
	return &item{Host: host}
}

// all lists everything that is known.
func (c *Certificates) all() []*item {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(slices.Collect(maps.Values(c.items)), func(it *item) bool { return it == nil })
}

// change writes a new version of what is known of a host. edit gets a copy of the
// latest one.
func (c *Certificates) change(host string, edit func(*item)) (*item, error) {
	defer c.store() // not while the lock is held: disks may be slow
	c.mu.Lock()
	defer c.mu.Unlock()
	c.refresh()
	next := item{Host: host}
	if last := c.items[hostName(host)]; last != nil {
		next = *last
	}
	edit(&next)
	if err := c.write(hostName(host), &next); err != nil {
		return nil, fmt.Errorf("keeping the certificate for %s: %w", host, err)
	}
	c.refresh()
	return &next, nil
}

// remove deletes what is known of a host, at all nodes.
func (c *Certificates) remove(host string) error {
	defer c.store()
	c.mu.Lock()
	defer c.mu.Unlock()
	defer c.refresh()
	return c.publish(secret.Delete(hostName(host), c.origin(hostName(host))))
}

// errLocked is the error of a node that can neither read nor write records.
var errLocked = errors.New("this node has no node.secretsKeyFile")

// open reads the record of a name into a value, which stays as it is if there is none.
func (c *Certificates) open(name secret.Name, value any) error {
	ring := c.sources.Ring()
	if ring == nil {
		return errLocked
	}
	versions := c.members.Replicas.Certificates.Of(string(name))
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
	ring := c.sources.Ring()
	if ring == nil {
		return errLocked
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

// origin describes who makes the next version of a record, and when.
func (c *Certificates) origin(name secret.Name) secret.Origin {
	version := uint64(1)
	for _, e := range c.members.Replicas.Certificates.Of(string(name)) {
		version = e.Value.Version + 1
	}
	return secret.Origin{Version: version, At: time.Now(), By: "certificates", Author: string(c.members.Replicas.Id())}
}

func (c *Certificates) publish(s secret.Secret) error {
	body, err := s.Encode()
	if err != nil {
		return err
	}
	r := c.members.Replicas
	message, _, err := r.Certificates.Write(r.Self, string(s.Name), cluster.Version{Major: s.Version}, body)
	if err != nil {
		return err
	}
	c.members.Broadcast(replica.KindCertificate, message)
	return nil
}

// store writes all records to disk. An error is logged there: they are in service all
// the same.
func (c *Certificates) store() { _ = c.members.Store(replica.KindCertificate) }
