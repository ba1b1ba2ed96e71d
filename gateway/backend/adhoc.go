package backend

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

const mostAdhoc = 256

// adhoc has the origins of URLs without a configured backend, the most recently
// used ones. It is guarded by the lock of Backends.
type adhoc struct {
	known   map[string]*passing
	uses    uint64
	counts  *counts
	circuit *circuit // without rule and orders: it admits everything

	location location // never avoided or lost
}

// passing is the origin of such a URL.
type passing struct {
	*origin
	used uint64 // adhoc.uses, at the last use
}

// room removes the least recently used origin if there are too many; nil: there
// are not.
func (a *adhoc) room() *origin {
	if len(a.known) < mostAdhoc {
		return nil
	}
	oldest := slices.MinFunc(slices.Collect(maps.Keys(a.known)), func(x, y string) int { return cmp.Compare(a.known[x].used, a.known[y].used) })
	gone := a.known[oldest]
	delete(a.known, oldest)
	return gone.origin
}

// At returns a target for a URL without a name. If a configured backend has the
// same scheme, host and port and a path that is a prefix of u's, its breaker,
// credentials and connections are used. If u is not a URL of http or https with
// a host, Do returns an error.
func (s *Set) At(u *url.URL) *Target {
	host, port, err := authority(u)
	if err != nil {
		return s.owner.broken(u, err)
	}
	if e := s.matching(u, net.JoinHostPort(host, strconv.Itoa(int(port)))); e != nil {
		there := *e
		there.point(u)
		return &Target{name: e.name, kind: e.origin.way.kind, only: &there, counts: e.counts, repeat: s.targets[strings.ToLower(e.name)].repeat}
	}
	return s.Bare(u)
}

// Bare is At for a URL from an untrusted source: no configured backend is used
// for it.
func (s *Set) Bare(u *url.URL) *Target {
	o, err := s.owner.passing(u)
	if err != nil {
		return s.owner.broken(u, err)
	}
	e := &endpoint{circuit: s.owner.adhoc.circuit, origin: o, counts: s.owner.adhoc.counts, location: &s.owner.adhoc.location}
	e.point(u)
	return &Target{name: e.url, only: e, counts: e.counts}
}

// broken returns a target that always fails.
func (b *Backends) broken(u *url.URL, err error) *Target {
	return &Target{name: u.Redacted(), broken: err, counts: b.adhoc.counts}
}

// matching returns the backend for u: the one with the longest path.
func (s *Set) matching(u *url.URL, target string) *endpoint {
	var best *endpoint
	path := strings.TrimSuffix(u.Path, "/")
	for _, e := range s.ends {
		same := e.scheme == u.Scheme && e.origin.way.target == target
		if same && below(e.path, path) && (best == nil || len(e.path) > len(best.path)) {
			best = e
		}
	}
	return best
}

// below reports whether path is equal to front or below it.
func below(front, path string) bool {
	rest, ok := strings.CutPrefix(path, front)
	return ok && (rest == "" || rest[0] == '/')
}

// passing returns the origin of a URL's host, existing or new.
func (b *Backends) passing(u *url.URL) (*origin, error) {
	one := Backend{URL: u}
	if err := one.validate(b.options.Names != nil); err != nil {
		return nil, err
	}
	w, key, err := newWay(one)
	if err != nil {
		return nil, err
	}
	if w.kind != Requests {
		return nil, fmt.Errorf("scheme %q is not http or https", u.Scheme)
	}
	b.mu.Lock()
	o := b.adhoc.known[key]
	var gone *origin
	if o == nil {
		gone = b.adhoc.room()
		o = &passing{origin: b.newOrigin(w, one, b.adhoc.counts)}
		b.adhoc.known[key] = o
	}
	b.adhoc.uses++
	o.used = b.adhoc.uses
	b.mu.Unlock()
	if gone != nil {
		gone.retire()
	}
	return o.origin, nil
}
