package cluster

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/internal/random"
)

// Peer holds the name and addresses of a registered node.
type Peer struct {
	ID   NodeID
	Name string

	Gossip, Streams string // host:port, or empty if unknown
	LoadBalancer    string // see Options.LoadBalancer

	// Nodes in the same Location use PrivateStreams, if it is set, when Streams does not work.
	Location, PrivateStreams string
}

// Handler handles a Call. The caller takes ownership of the returned bytes.
type Handler func(ctx context.Context, from NodeID, body []byte) ([]byte, error)

// Options configure a Cluster.
type Options struct {
	Label    string    // the cluster's name, 1 to 255 bytes; nodes with a different label are refused
	Identity *Identity // identity of this node
	Name     string    // name of this node

	Bind      string   // gossip listen address for UDP and TCP, ip:port; port 0 picks a free port
	Advertise string   // address at which other nodes reach Bind, ip:port; defaults to the bound address
	Join      []string // gossip addresses to keep trying, host:port; a name is looked up each time

	// LoadBalancer is the host:port of a TCP load balancer that forwards to the gossip ports of
	// this node and the other nodes on its network. Nodes behind the same load balancer connect to
	// this node directly. All others connect through the load balancer.
	LoadBalancer string

	// Keys holds 1 to 8 gossip keys of 16, 24 or 32 bytes each. The first is used for encryption,
	// and all are tried for decryption.
	Keys [][]byte

	Streams string  // listen address for calls and relays, ip:port
	Network Network // defaults to the host's network

	States map[Kind]State // replicated states; at most 32 kinds

	// StreamOnly lists the record kinds that are accepted only over authenticated connections from
	// trusted nodes. A record's age is not signed, so anyone with the gossip key could otherwise
	// replay the record with a false age.
	StreamOnly []Kind

	// Renewable lists the record kinds that their authors refresh every second (see Ledger.Renew).
	// The author sends each new record directly to every member, and periodic synchronization
	// recovers lost ones. Renewing a record does not trigger Changed.
	Renewable []Kind

	// Fetched lists the record kinds whose missing records are downloaded with Cluster.Fetch
	// instead of through gossip. Gossip messages are too small for large ledgers, and cannot carry
	// records written by retired nodes.
	Fetched []Kind

	// Changed, if not nil, is called when records of a kind have changed. Calls come from a single
	// goroutine, and one call may cover several changes.
	Changed func(Kind)

	Trusted  func(ed25519.PublicKey) error // decides which nodes may open streams to this one; nil allows all
	Roster   func() []Peer                 // returns the registered nodes, with or without this one; may be nil
	Handlers map[string]Handler            // by method

	Logger     *slog.Logger          // nil disables logging
	Registerer prometheus.Registerer // nil disables metrics

	Random random.Source // may be nil
}

const (
	maxLabel = 255
	maxKinds = 32
	maxKeys  = 8

	maxHostPort = 260
)

func (o *Options) validate() error {
	var errs []error
	if o.Identity == nil {
		errs = append(errs, errors.New("an identity is required"))
	}
	if o.Label == "" || len(o.Label) > maxLabel {
		errs = append(errs, fmt.Errorf("label %.20q is %d bytes long; must be 1 to %d", o.Label, len(o.Label), maxLabel))
	}
	return errors.Join(append(errs, o.checkKeys(), o.checkStates(), o.checkAdvertise())...)
}

func (o *Options) checkKeys() error {
	if len(o.Keys) == 0 || len(o.Keys) > maxKeys {
		return fmt.Errorf("%d gossip keys: must have 1 to %d", len(o.Keys), maxKeys)
	}
	for i, k := range o.Keys {
		if err := checkKey(k); err != nil {
			return fmt.Errorf("gossip key %d: %w", i+1, err)
		}
	}
	return nil
}

func (o *Options) checkStates() error {
	if len(o.States) > maxKinds {
		return fmt.Errorf("%d kinds: at most %d are allowed", len(o.States), maxKinds)
	}
	for k, s := range o.States {
		if k == "" || len(k) > maxKind || s == nil {
			return fmt.Errorf("kind %.40q: must have a name of 1 to %d bytes and a state", k, maxKind)
		}
	}
	return nil
}

func (o *Options) checkAdvertise() error {
	if !validBalancer(o.LoadBalancer) {
		return fmt.Errorf("load balancer %.60q: must be host:port", o.LoadBalancer)
	}
	if o.Advertise == "" {
		return nil
	}
	if at, err := netip.ParseAddrPort(o.Advertise); err != nil || at.Addr().IsUnspecified() || at.Port() == 0 {
		return fmt.Errorf("advertise %.60q: must be ip:port", o.Advertise)
	}
	return nil
}

// validBalancer reports whether s is empty or has the form host:port.
func validBalancer(s string) bool {
	host, port, err := net.SplitHostPort(s)
	return s == "" || err == nil && host != "" && port != "" && len(s) <= maxHostPort
}

func (o Options) withDefaults() Options {
	if o.Network == nil {
		o.Network = machine{}
	}
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.Changed == nil {
		o.Changed = func(Kind) {}
	}
	if o.Roster == nil {
		o.Roster = func() []Peer { return nil }
	}
	if o.Trusted == nil {
		o.Trusted = func(ed25519.PublicKey) error { return nil }
	}
	return o
}
