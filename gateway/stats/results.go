package stats

import (
	"cmp"
	"iter"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"meridian/gateway/wire/grpcwire"
	"meridian/internal/success"
	"meridian/routing"
)

// patience is how long a client must have waited for its departure to count against the service.
const patience = time.Second

// Results counts how the requests of one profile that one location handled have ended.
type Results struct {
	succeeded, failed, rejected, doubtful atomic.Uint64
	limited, relayed, moved               atomic.Uint64 // see Details
	lastError                             atomic.Int64
	clients                               atomic.Uint64
	carriedOver, redirected, rescued      atomic.Uint64 // see FreshCounts
}

// Counts returns the cumulative counts.
func (r *Results) Counts() success.Counts {
	return r.counts().Plus(success.Counts{Succeeded: r.carriedOver.Load() + r.redirected.Load(), Failed: r.rescued.Load()})
}

// FreshCounts returns the counts by which a move is judged. They leave out the requests that were open at a
// call of MarkOpen, and the failures that a second attempt has hidden. Temporary redirects are doubtful, because
// they may lead to a sign-in or maintenance page.
func (r *Results) FreshCounts() success.Counts {
	return r.counts().Plus(success.Counts{Doubtful: r.redirected.Load()})
}

// Redirects returns the number of temporary redirects.
func (r *Results) Redirects() uint64 { return r.redirected.Load() }

func (r *Results) counts() success.Counts {
	return success.Counts{
		Succeeded: r.succeeded.Load(), Failed: r.failed.Load(), Rejected: r.rejected.Load(), Doubtful: r.doubtful.Load(),
	}
}

// Details holds the cumulative counts that the trial of a plan needs beyond Counts.
type Details struct {
	Limited   uint64 // doubtful requests that the gateway's own rate limits and quotas have rejected
	Redirects uint64 // successes that were temporary or permanent redirects
	Relayed   uint64 // counted only for an API
	LastError int    // the latest status from 400 on
}

// Details returns the present Details.
func (r *Results) Details() Details {
	return Details{r.limited.Load(), r.redirected.Load() + r.moved.Load(), r.relayed.Load(), int(r.lastError.Load())}
}

// CountAPIs sets the APIs whose results are also counted separately. It must not be called concurrently.
func (p *Profile) CountAPIs(names []string) {
	next := make(map[string]*Results, len(names))
	for _, name := range names {
		next[name] = cmp.Or(p.API(name), &Results{})
	}
	p.apis.Store(&next)
}

// API returns the results of an API that CountAPIs has named, or nil.
func (p *Profile) API(name string) *Results {
	if all := p.apis.Load(); all != nil {
		return (*all)[name]
	}
	return nil
}

// TakeClients returns the rejected clients since the last call, as success.History takes them.
func (r *Results) TakeClients() uint64 { return r.clients.Swap(0) }

// Results returns the results of a profile, by Request.HandledIn. A relayed request is counted by the
// gateway that received it from its peer, so the sum over all gateways has each request once.
func (s *Recorder) Results(name routing.ProfileName) iter.Seq2[routing.LocationName, *Results] {
	return func(yield func(routing.LocationName, *Results) bool) {
		if p, known := s.profiles.Load(name); known {
			p.(*Profile).results.Range(func(at, r any) bool { return yield(at.(routing.LocationName), r.(*Results)) })
		}
	}
}

func (p *Profile) resultsIn(at routing.LocationName) *Results {
	r, known := p.results.Load(at)
	if !known {
		r, _ = p.results.LoadOrStore(at, &Results{})
	}
	return r.(*Results)
}

// HandshakeFailed counts a TLS handshake that failed at a gateway in a location.
func (p *Profile) HandshakeFailed(at routing.LocationName) { p.resultsIn(at).rejected.Add(1) }

// CountResult counts the result of a finished request, which may have come from a peer.
func (p *Profile) CountResult(r *Request, path string, client netip.Addr) {
	if r.succeeded() {
		p.paths.add(path)
		p.prefixes.add(firstSegment(path))
	}
	if api := p.API(r.MatchedAPI); api != nil {
		p.countIn(api, r, path, client)
	}
	if r.Outcome != OutcomeRelayed && r.Status != http.StatusNotImplemented {
		p.countIn(p.resultsIn(r.HandledIn), r, path, client)
	}
}

// CountRescued counts a failed attempt whose client got the response to a second one. status may be 0.
func (p *Profile) CountRescued(at routing.LocationName, api string, status int) {
	for _, in := range []*Results{p.resultsIn(at), p.API(api)} {
		if in != nil {
			in.rescued.Add(1)
			in.lastError.Store(int64(status))
		}
	}
}

func (r *Request) succeeded() bool {
	return r.Status > 0 && r.Status < http.StatusBadRequest && !r.Failed
}

func (p *Profile) countIn(in *Results, r *Request, path string, client netip.Addr) {
	if r.Status >= http.StatusBadRequest {
		in.lastError.Store(int64(r.Status))
	}
	switch {
	case r.Outcome == OutcomeRelayed:
		in.relayed.Add(1)
	case r.succeeded():
		p.countSuccess(in, r)
	case r.Failed:
		in.failed.Add(1)
	case r.Status == 0, r.Status == grpcwire.Cancelled.HTTPStatus():
		if r.Sent > 0 { // cancelling is the normal way to leave a gRPC stream
			p.countSuccess(in, r)
		} else if r.Took >= patience {
			in.rejected.Add(1)
		}
	default:
		p.countRejection(in, r, path, client)
	}
}

func (p *Profile) countRejection(in *Results, r *Request, path string, client netip.Addr) {
	if r.Limited {
		in.limited.Add(1)
	}
	missing := r.Status == http.StatusNotFound || r.Status == http.StatusMethodNotAllowed
	switch {
	case r.Limited, missing && !p.paths.has(path): // scanners also try /api/.env
		in.doubtful.Add(1)
	case p.prefixes.has(firstSegment(path)):
		in.rejected.Add(1)
		in.clients.Or(1 << (hashClient(client) % 64))
	case !p.prefixes.used.Load(): // a standby has seen no path succeed
		in.rejected.Add(1)
	default:
		in.doubtful.Add(1)
	}
}

// HasServed reports whether a request below a path prefix has probably succeeded.
func (p *Profile) HasServed(prefix string) bool {
	return firstSegment(prefix) == "" || p.prefixes.has(firstSegment(prefix))
}

// MarkOpen sets apart the requests and streams that are open now, because they say nothing about a change.
func (p *Profile) MarkOpen(now time.Time) { p.marked.Store(&now) }

func (p *Profile) countSuccess(in *Results, r *Request) {
	if r.Status == http.StatusMovedPermanently || r.Status == http.StatusPermanentRedirect {
		in.moved.Add(1)
	}
	switch at := p.marked.Load(); {
	case at != nil && r.Took > time.Second && r.Took > time.Since(*at):
		in.carriedOver.Add(1)
	case r.Status == http.StatusFound, r.Status == http.StatusSeeOther, r.Status == http.StatusTemporaryRedirect:
		in.redirected.Add(1)
	default:
		in.succeeded.Add(1)
	}
}

// pathSet remembers roughly which paths have succeeded. A new path can replace an older one.
type pathSet struct {
	hashes [128]atomic.Uint32
	used   atomic.Bool
}

func (s *pathSet) add(path string) {
	h := hashPath(path)
	if slot := &s.hashes[h%uint32(len(s.hashes))]; slot.Load() != h {
		slot.Store(h)
		s.used.Store(true)
	}
}

func (s *pathSet) has(path string) bool {
	h := hashPath(path)
	return s.hashes[h%uint32(len(s.hashes))].Load() == h
}

// The parameters of the FNV-1a hash.
const fnvOffset, fnvPrime uint32 = 2166136261, 16777619

func firstSegment(path string) string {
	segment, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	return segment
}

// hashPath hashes a path without its digits, which are often IDs.
func hashPath(path string) uint32 {
	h := fnvOffset
	for i := range len(path) {
		if c := path[i]; c < '0' || c > '9' {
			h = (h ^ uint32(c)) * fnvPrime
		}
	}
	return h
}

// hashClient hashes an IPv4 address or an IPv6 /64.
func hashClient(client netip.Addr) uint32 {
	h, b := fnvOffset, client.As16()
	significant := b[:8]
	if client.Unmap().Is4() {
		significant = b[12:]
	}
	for _, c := range significant {
		h = (h ^ uint32(c)) * fnvPrime
	}
	return h
}
