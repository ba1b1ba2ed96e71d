package stats

import (
	"cmp"
	"iter"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"meridian/internal/success"
	"meridian/routing"
	"meridian/routing/outlier"
)

// patience is how long a client must have waited for its departure to count against the service.
const patience = time.Second

// Results counts how the requests of one profile that one location handled have ended.
type Results struct {
	succeeded, redirected, carriedOver, rescued atomic.Uint64                  // see FreshCounts
	bad                                         [outlier.OneURL + 1]badResults // by confinement
	limited, relayed, moved                     atomic.Uint64                  // see Details
	lastError                                   atomic.Int64
	clients                                     atomic.Uint64
}

type badResults struct{ failed, rejected, doubtful atomic.Uint64 }

func (b *badResults) counts() success.Counts {
	return success.Counts{Failed: b.failed.Load(), Rejected: b.rejected.Load(), Doubtful: b.doubtful.Load()}
}

// Counts returns the cumulative counts for alerts. The bad results of one client are left out, and those of
// one URL are doubtful.
func (r *Results) Counts() success.Counts {
	return r.unconfined().Plus(success.Counts{Doubtful: r.bad[outlier.OneURL].counts().Total()})
}

// TrialCounts is like Counts, but a plan can be to blame for the bad results of one URL.
func (r *Results) TrialCounts() success.Counts {
	return r.unconfined().Plus(r.bad[outlier.OneURL].counts())
}

func (r *Results) unconfined() success.Counts {
	succeeded := r.succeeded.Load() + r.redirected.Load() + r.carriedOver.Load()
	return r.bad[outlier.NotConfined].counts().Plus(success.Counts{Succeeded: succeeded, Failed: r.rescued.Load()})
}

// FreshCounts returns the counts by which a drill is judged. They leave out the successes that were open at a
// call of MarkOpen, and the failures that a second attempt has hidden. Temporary redirects are doubtful, because
// they may lead to a sign-in or maintenance page. One client's results count, because it may be the only one to move.
func (r *Results) FreshCounts() success.Counts {
	client := r.bad[outlier.OneClient].counts()
	return r.bad[outlier.NotConfined].counts().Plus(r.bad[outlier.OneURL].counts()).Plus(success.Counts{
		Succeeded: r.succeeded.Load(), Failed: client.Failed, Doubtful: r.redirected.Load() + client.Total() - client.Failed,
	})
}

// Redirects returns the number of temporary redirects.
func (r *Results) Redirects() uint64 { return r.redirected.Load() }

// Details holds the cumulative counts that the trial of a plan needs beyond Counts.
type Details struct {
	Limited   uint64 // doubtful requests that the gateway's own rate limits and quotas have rejected
	Redirects uint64 // successes that were temporary or permanent redirects
	Relayed   uint64 // counted only for an API
	OneClient uint64 // the bad results that TrialCounts leaves out
	LastError int    // the latest status from 400 on
}

// Details returns the present Details.
func (r *Results) Details() Details {
	return Details{
		Limited: r.limited.Load(), Redirects: r.redirected.Load() + r.moved.Load(), Relayed: r.relayed.Load(),
		OneClient: r.bad[outlier.OneClient].counts().Total(), LastError: int(r.lastError.Load()),
	}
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
		if p := s.profiles.find(name); p != nil {
			p.results.all(yield)
		}
	}
}

// HandshakeFailed counts a TLS handshake that failed at a gateway in a location.
func (p *Profile) HandshakeFailed(at routing.LocationName) {
	p.results.get(at).bad[outlier.NotConfined].rejected.Add(1)
}

// CountResult counts the result of a finished request, which may have come from a peer.
func (p *Profile) CountResult(r *Request, path string, client netip.Addr) {
	if r.Result == outlier.Succeeded || r.Result == outlier.Redirected {
		p.prefixes.add(path)
	}
	if api := p.API(r.MatchedAPI); api != nil {
		p.countIn(api, r, path, client)
	}
	if r.Outcome != OutcomeRelayed {
		p.countIn(p.results.get(r.HandledIn), r, path, client)
	}
}

// CountRescued counts a failed attempt whose client got the response to a second one. status may be 0.
func (p *Profile) CountRescued(at routing.LocationName, api string, status int) {
	for _, in := range []*Results{p.results.get(at), p.API(api)} {
		if in != nil {
			in.rescued.Add(1)
			in.lastError.Store(int64(status))
		}
	}
}

func (p *Profile) countIn(in *Results, r *Request, path string, client netip.Addr) {
	if r.Status >= http.StatusBadRequest && r.Confined != outlier.OneClient {
		in.lastError.Store(int64(r.Status))
	}
	switch bad := &in.bad[r.Confined]; {
	case r.Outcome == OutcomeRelayed:
		in.relayed.Add(1)
	case r.Result == outlier.Succeeded, r.Result == outlier.Redirected:
		p.countSuccess(in, r)
	case r.Result == outlier.Failed:
		bad.failed.Add(1)
	case r.Result == outlier.Cancelled && r.Took >= patience:
		bad.rejected.Add(1)
	case r.Result == outlier.Rejected:
		p.countRejection(in, r, path, client)
	}
}

func (p *Profile) countRejection(in *Results, r *Request, path string, client netip.Addr) {
	switch bad := &in.bad[r.Confined]; {
	case r.Limited:
		if bad.doubtful.Add(1); r.Confined != outlier.OneClient {
			in.limited.Add(1)
		}
	case p.prefixes.has(path):
		if bad.rejected.Add(1); r.Confined == outlier.NotConfined {
			in.clients.Or(1 << (hashClient(client) % 64))
		}
	case p.prefixes.used.Load() == 0 && r.Status != http.StatusNotFound && r.Status != http.StatusMethodNotAllowed:
		bad.rejected.Add(1) // a standby has seen no path succeed
	default:
		bad.doubtful.Add(1)
	}
}

// HasServed reports whether a request below a path prefix has probably succeeded.
func (p *Profile) HasServed(prefix string) bool {
	return firstSegment(prefix) == "" || p.prefixes.has(prefix)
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
	case r.Result == outlier.Redirected:
		in.redirected.Add(1)
	default:
		in.succeeded.Add(1)
	}
}

// prefixSet remembers roughly the first segments of the paths that have succeeded. A new one can replace an older one.
type prefixSet struct {
	hashes [128]atomic.Uint32
	used   atomic.Int32
}

func (s *prefixSet) add(path string) {
	if slot, h := s.slot(path); slot.Load() != h && slot.Swap(h) == 0 {
		s.used.Add(1)
	}
}

// has is true for all paths once half of the slots are used, because the first segments are then IDs or titles.
func (s *prefixSet) has(path string) bool {
	slot, h := s.slot(path)
	return slot.Load() == h || 2*int(s.used.Load()) >= len(s.hashes)
}

// slot hashes the first segment of a path with FNV-1a. It leaves out digits, which are often IDs or versions.
func (s *prefixSet) slot(path string) (*atomic.Uint32, uint32) {
	h := uint32(2166136261)
	for _, c := range []byte(firstSegment(path)) {
		if c < '0' || c > '9' {
			h = (h ^ uint32(c)) * 16777619
		}
	}
	return &s.hashes[h%uint32(len(s.hashes))], h
}

func firstSegment(path string) string {
	segment, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	return segment
}

// hashClient hashes an IPv4 address or an IPv6 /64.
func hashClient(client netip.Addr) (h uint32) {
	b := client.As16()
	significant := b[:8]
	if client.Unmap().Is4() {
		significant = b[12:]
	}
	for _, c := range significant {
		h = 31*h + uint32(c)
	}
	return h
}
