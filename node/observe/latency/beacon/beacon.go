package beacon

import (
	_ "embed"
	"encoding/json"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"meridian/configs"
	"meridian/gateway"
	"meridian/internal/network/dnswire"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// script is a function expression that takes a scriptConfig.
//
//go:embed beacon.js
var script string

type scriptConfig struct {
	URLs   []string `json:"urls"`
	Lookup string   `json:"lookup,omitempty"` // host name with a token
}

// Options configure a Beacon.
type Options struct {
	Location routing.LocationName // of this node
	// Keys are the gossip keys of the cluster. Tokens are sealed with the first and
	// accepted with any. Without keys, only this Beacon accepts its tokens.
	Keys     [][]byte
	Gateways func() []configs.Gateway          // lists the gateways that nodes have registered
	Resolver func(client, resolver netip.Addr) // receives the resolver of a client
}

// Beacon implements gateway.Beacon, and receives the lookups that its script causes.
type Beacon struct {
	o      Options
	tokens tokens
	seen   resolverLimit
	plan   atomic.Pointer[plan] // nil while the beacon is disabled
}

// plan is what the beacon needs from the plan in service.
type plan struct {
	zone    dnswire.Name
	ownHost string // regional name of this node's location
	targets []target
}

// New returns a beacon that is disabled until Follow is called.
func New(o Options) *Beacon { return &Beacon{o: o, tokens: newTokens(o.Keys)} }

// Follow updates the beacon with what is in service. The publisher calls it after
// each publish.
func (b *Beacon) Follow(l *snapshot.Live) {
	if !l.Service.Learning.ServesBeacon() {
		b.plan.Store(nil)
		return
	}
	b.plan.Store(&plan{zone: l.Service.Zones[0].Origin, ownHost: regionalHost(l.Service, b.o.Location), targets: targetsOf(l, b.o.Gateways())})
}

// Enabled implements gateway.Beacon.
func (b *Beacon) Enabled() bool { return b.plan.Load() != nil }

// Script implements gateway.Beacon. A script that was requested through a proxy has no token. If the
// browser blocks localStorage, the script runs on one page view in ten.
func (b *Beacon) Script(v gateway.Visitor) []byte {
	config := scriptConfig{URLs: []string{}}
	if p := b.plan.Load(); p != nil {
		for _, t := range p.targets {
			if t.reachableFrom(v.Client) && p.certified(t, v.HasCertificate) {
				config.URLs = append(config.URLs, t.url())
			}
		}
		if v.Direct {
			if name, err := p.zone.Child(b.tokens.seal(v.Client, time.Now())); err == nil { // the zone's name may be too long
				config.Lookup = strings.TrimSuffix(string(name), ".")
			}
		}
	}
	argument, _ := json.Marshal(config) // strings always encode, with <, > and line separators escaped
	return slices.Concat([]byte(script), []byte("("), argument, []byte(");\n"))
}

// certified reports whether browsers can be expected to accept a target's certificate.
// A gateway knows only its own certificates. If it has one for its own regional name,
// it assumes that the other locations have one for theirs.
func (p *plan) certified(t target, has func(host string) bool) bool {
	return !t.tls || has(t.host) || t.regional && has(p.ownHost)
}

// Uncertified lists the host names that the script leaves out because has finds no
// certificate for them.
func (b *Beacon) Uncertified(has func(host string) bool) (hosts []string) {
	if p := b.plan.Load(); p != nil {
		for _, t := range p.targets {
			if !p.certified(t, has) {
				hosts = append(hosts, t.host)
			}
		}
	}
	return hosts
}

// Lookup receives the first label, in lower case, of a name that a resolver has asked
// for without a client subnet. If it is a valid token, the resolver is recorded for
// the client network in the token.
func (b *Beacon) Lookup(label []byte, resolver netip.Addr, now time.Time) {
	if !b.Enabled() {
		return
	}
	if client, ok := b.tokens.open(label, now); ok && b.seen.admit(client, resolver, now) {
		b.o.Resolver(client, resolver)
	}
}
