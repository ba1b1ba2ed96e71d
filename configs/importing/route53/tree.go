package route53

import (
	"crypto/sha256"
	"fmt"
	"net/netip"
	"slices"

	"meridian/configs/importing"
	"meridian/routing"
)

// maxTargets limits the size of a group, which aliases can multiply.
const maxTargets = 5000

// profile is a node of a group's routing tree. It is immutable, so trees can share it.
type profile struct {
	method    routing.Method
	endpoints []endpoint
	noDefault bool // some clients match no endpoint
	byFamily  bool // one endpoint answers A queries, and the other AAAA queries

	summary
	digest [sha256.Size]byte // equal for profiles that differ only in the names of endpoints
}

// summary describes all targets below a profile or an endpoint.
type summary struct {
	targets           int
	probed, flattened bool
	cnames            bool // some target is answered with a CNAME
}

// endpoint has either a target or a child.
type endpoint struct {
	name     string
	target   string
	flatten  bool
	probe    importing.Table // nil if the target is always healthy
	child    *profile
	minChild int
	disabled bool
	location location

	weight  int
	codes   []routing.GeoCode
	subnets []routing.AddrRange
}

// location is an AWS region, or a point with coordinates.
type location struct {
	name                string
	point               bool
	latitude, longitude float64
}

func newProfile(method routing.Method, endpoints ...endpoint) *profile {
	p := &profile{method: method, endpoints: slices.Clone(endpoints)}
	seen, text := map[string]bool{}, []byte(method.String())
	for i, e := range endpoints {
		if _, err := netip.ParseAddr(e.target); err == nil && seen[e.target] { // an address can appear only once in a profile
			p.endpoints[i] = e.nested()
		}
		seen[e.target] = true
		s := e.summarize()
		p.summary = summary{p.targets + s.targets, p.probed || s.probed, p.flattened || s.flattened, p.cnames || s.cnames}
		text = append(text, e.key()...)
	}
	p.digest = sha256.Sum256(text)
	return p
}

func (e endpoint) summarize() summary {
	if e.child != nil {
		return e.child.summary
	}
	_, err := netip.ParseAddr(e.target)
	return summary{1, e.probe != nil, e.flatten, err != nil && !e.flatten}
}

// key is equal for endpoints that differ only in name.
func (e endpoint) key() string {
	if e.child != nil {
		e.target = string(e.child.digest[:])
	}
	return fmt.Sprintln(e.target, e.flatten, e.probe, e.minChild, e.disabled, e.location, e.weight, e.codes, e.subnets)
}

// nested moves the target of an endpoint into a profile of its own.
func (e endpoint) nested() endpoint {
	if e.child == nil {
		e.child = newProfile(routing.Priority, endpoint{name: e.name, target: e.target, flatten: e.flatten, probe: e.probe})
		e.target, e.flatten, e.probe = "", false, nil
	}
	return e
}

func (e endpoint) named(name string) endpoint {
	e.name = name
	return e
}

// withProbe returns a copy in which every target has the given probe, which may be nil.
func (e endpoint) withProbe(probe importing.Table) endpoint {
	return e.withTargets(func(target *endpoint) { target.probe = probe })
}

// withTargets returns a copy in which every target has been changed.
func (e endpoint) withTargets(change func(*endpoint)) endpoint {
	if e.child == nil {
		change(&e)
		return e
	}
	original := e.child
	endpoints := make([]endpoint, len(original.endpoints))
	for i, below := range original.endpoints {
		endpoints[i] = below.withTargets(change)
	}
	e.child = newProfile(original.method, endpoints...)
	e.child.noDefault = original.noDefault
	return e
}

// firstOf returns an endpoint that answers with the first healthy choice, and is healthy itself
// while at least minimum choices are.
func firstOf(name string, minimum int, choices ...endpoint) endpoint {
	return endpoint{name: name, child: newProfile(routing.Priority, choices...), minChild: minimum}
}
