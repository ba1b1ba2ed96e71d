package outlier

import (
	"cmp"
	"math"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// defaultSlowAfter applies until the usual latency is known.
	defaultSlowAfter = 2 * time.Second
	// A request has stalled if it has waited stallFactor times as long as a slow one, and at least minStall.
	stallFactor = 4
	minStall    = 2 * time.Second
	// A request counts as abandoned if its client has waited for the usual latency, and at least longWait.
	// A client's timeout can be too short for the request to become slow.
	longWait = time.Second
	// streamTime is how long a response must have lasted to be counted before its end.
	streamTime = time.Second
)

// Meters counts the requests of one peer.
type Meters struct {
	Stayed   Meter // its own requests that it serves
	Moved    Meter // its own requests that go elsewhere because of its State.Share
	Received Meter // the requests of other peers that it serves

	Overflowed Meter // its own requests that go elsewhere because it is full
}

// Samples holds the contents of Meters.
type Samples struct {
	Served   Sample `json:"served,omitzero"` // includes Received
	Moved    Sample `json:"moved,omitzero"`
	Received Sample `json:"received,omitzero"`

	Overflowed Sample `json:"overflowed,omitzero"`
}

// Take is like Meter.Take.
func (m *Meters) Take(now time.Time, slowAfter time.Duration) Samples {
	s := Samples{
		Served: m.Stayed.Take(now, slowAfter), Moved: m.Moved.Take(now, slowAfter),
		Received: m.Received.Take(now, slowAfter), Overflowed: m.Overflowed.Take(now, slowAfter),
	}
	s.Served.Add(&s.Received, 1)
	return s
}

// Add adds o.
func (s *Samples) Add(o *Samples) {
	s.Served.Add(&o.Served, 1)
	s.Moved.Add(&o.Moved, 1)
	s.Received.Add(&o.Received, 1)
	s.Overflowed.Add(&o.Overflowed, 1)
}

// Meter counts requests. It is safe for concurrent use, does not allocate, and its zero value is
// ready to use.
type Meter struct {
	slowAfter atomic.Int64
	groups    [clientGroups]meterGroup
	confiner  confiner
	Outage    Outage
}

// SlowAfter returns the latency above which a request is slow.
func (m *Meter) SlowAfter() time.Duration {
	return cmp.Or(time.Duration(m.slowAfter.Load()), defaultSlowAfter)
}

// StallAfter returns how long a request waits before it has stalled. That is sooner once the peer is failing.
func (m *Meter) StallAfter(now time.Time) time.Duration {
	if m.Outage.Failing(false, now) {
		return max(longWait, 2*m.SlowAfter())
	}
	return stallAfter(m.SlowAfter())
}

// meterGroup counts the requests of one group of clients.
type meterGroup struct {
	mu         sync.Mutex
	counts     Counts
	totals     Totals
	cutSeconds float64
	waiting    *Request // head of a doubly linked list
}

// Request tracks one request. It belongs to one goroutine, and must not be copied between
// Meter.Begin and End. The methods of a Request that has not begun do nothing.
type Request struct {
	meter  *Meter
	group  *meterGroup
	start  time.Time
	timed  bool
	took   atomic.Int64 // time until the response began; 0 before that
	client uint64
	route  atomic.Uint64

	// These fields are guarded by group.mu.
	prev, next *Request
	counted    marks
	judged     marks // as counted, but also if the marks were no evidence
	confined   Confinement
	suspected  bool   // see confiner.judge
	origin     *Meter // see MovedFrom
	delegate   Delegate
	// upload is written only by the goroutine of the request, which can therefore read it without the lock.
	upload       Upload
	waitedBefore time.Duration // for upload, before the request began
}

// Upload is the body of a request. Its method is called concurrently.
type Upload interface {
	// Waited returns the total time for which reads have waited for the client.
	Waited(now time.Time) time.Duration
}

// Describe sets the request's RouteOf, and leaves the time that the client takes to send a body out of the
// latency. u may be nil.
func (r *Request) Describe(route uint64, u Upload) {
	r.route.Store(route)
	if r.group == nil || u == nil {
		return
	}
	r.group.mu.Lock()
	defer r.group.mu.Unlock()
	r.upload, r.waitedBefore = u, u.Waited(r.start)
}

// age returns the time for which the request has waited for the peer.
func (r *Request) age(now time.Time) time.Duration {
	if r.upload == nil {
		return now.Sub(r.start)
	}
	return now.Sub(r.start) - (r.upload.Waited(now) - r.waitedBefore)
}

// Latency returns the time until Responded was called, or 0.
func (r *Request) Latency() time.Duration { return time.Duration(r.took.Load()) }

// marks is a set of the fields of Counts in which a request belongs.
type marks uint8

const (
	isRequest marks = 1 << iota
	isBad
	isFailed
	isStalled
	isRejected
	isRedirected

	outcomes = isFailed | isStalled | isRejected | isRedirected // a request has at most one of these
)

// Result says how a request ended.
type Result uint8

// The results.
const (
	Succeeded Result = iota
	// Redirected is like Succeeded, but a move must not make it more frequent, because a peer that
	// does not know a session may send the client to a sign-in page.
	Redirected
	Failed
	Rejected  // the response has a 4xx status
	Denied    // like Rejected, but no backend saw the request, so it is left out of the Totals
	Cancelled // the client left before the response began
	Ignored   // the request says nothing about the peer
)

// ResultOf returns the result of a complete response from a backend.
// Status 501 is not a failure. Only the temporary redirects 302, 303 and 307 count as Redirected.
func ResultOf(status int) Result {
	switch {
	case status == http.StatusNotImplemented:
		return Ignored
	case status >= http.StatusInternalServerError:
		return Failed
	case status >= http.StatusBadRequest:
		return Rejected
	case status == http.StatusFound, status == http.StatusSeeOther, status == http.StatusTemporaryRedirect:
		return Redirected
	}
	return Succeeded
}

// Begin starts tracking a request, for which End must be called. timed is false if the latency
// depends on the client, as it does for a large upload.
func (m *Meter) Begin(r *Request, client netip.Addr, now time.Time, timed bool) {
	key := clientKey(client)
	g := &m.groups[key%clientGroups]
	*r = Request{meter: m, group: g, start: now, timed: timed, client: key}
	g.mu.Lock()
	if r.next = g.waiting; r.next != nil {
		r.next.prev = r
	}
	g.waiting = r
	g.mu.Unlock()
}

// Count counts a request whose latency, client and URL do not matter. Outage does not learn of a failure.
func (m *Meter) Count(result Result, client netip.Addr, now time.Time) {
	var r Request
	m.Begin(&r, client, now, false)
	r.group.mu.Lock()
	r.judged = ^marks(0)
	r.group.mu.Unlock()
	r.End(result, now)
}

// MovedFrom makes a bad result count unless it is confined at the peer that the request has left. Both sides of a
// comparison then leave out the same requests, and harm that a move does to one URL is noticed.
func (r *Request) MovedFrom(origin *Meter) {
	r.group.mu.Lock()
	defer r.group.mu.Unlock()
	r.origin = origin
}

// clientKey returns an IPv4 address or an IPv6 /64 as a number.
func clientKey(client netip.Addr) (key uint64) {
	b := client.As16()
	significant := b[:8]
	if client.Is4() {
		significant = b[12:]
	}
	for _, v := range significant {
		key = key<<8 | uint64(v)
	}
	return key
}

// Responded records that the response has begun, or that the wait for it is over.
func (r *Request) Responded(now time.Time) {
	if r.group != nil {
		r.took.CompareAndSwap(0, int64(max(time.Microsecond, r.age(now))))
	}
}

func stallAfter(slowAfter time.Duration) time.Duration { return max(stallFactor*slowAfter, minStall) }

// marksAfter returns the marks that a request gets for waiting.
func (r *Request) marksAfter(waited, slowAfter time.Duration) marks {
	switch limit := cmp.Or(slowAfter, defaultSlowAfter); {
	case !r.timed, waited <= limit:
		return 0
	case waited <= stallAfter(limit):
		return isRequest | isBad
	}
	return isRequest | isBad | isStalled
}

// Fail counts a request as failed or stalled before it has ended, so that Outage knows of it. It reports
// whether that is evidence about the peer. It may be called from any goroutine.
func (r *Request) Fail(stalled bool, now time.Time) bool {
	if r.meter == nil {
		return true
	}
	m, g := isRequest|isBad|isFailed, &r.meter.groups[r.client%clientGroups]
	if stalled {
		m = isRequest | isBad | isStalled
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if r.group == nil { // it has just ended
		return r.confined == NotConfined
	}
	return r.judge(m, now)
}

// judge passes a new bad result to the meter's confiner and Outage, and reports whether it is evidence.
func (r *Request) judge(m marks, now time.Time) bool {
	const hard = isFailed | isStalled
	added, counted, suspected := m&^r.judged, r.judged&hard != 0, false
	kind := slices.IndexFunc([]marks{kindFailed: isFailed, kindSlow: isBad, kindRejected: isRejected},
		func(m marks) bool { return added&m != 0 })
	switch r.judged |= m; {
	case r.confined != NotConfined, kind < 0:
	case r.origin == nil:
		r.confined, suspected = r.meter.confiner.judge(r, kind, now)
	case kind != kindRejected && r.origin.confiner.confines(r, kind, now):
		r.confined = OneURL
	}
	if r.suspected = r.suspected || suspected; !r.suspected && !counted && added&hard != 0 {
		r.meter.Outage.failed(added&isFailed == 0, now)
	}
	return r.confined == NotConfined
}

// End counts the request, and returns whether a bad result is confined.
func (r *Request) End(result Result, now time.Time) Confinement {
	g := r.group
	if g == nil {
		return NotConfined
	}
	r.Responded(now)
	m, t := r.tally(result)
	g.mu.Lock()
	g.remove(r)
	g.totals.Add(&t, 1)
	g.mark(r, m, now)
	g.mu.Unlock()
	if result != Succeeded && result != Redirected {
		return r.confined
	}
	if r.meter.Outage.succeeded(r.start.Add(r.Latency()), now); m&isBad == 0 {
		r.meter.confiner.succeeded(r, now)
	}
	return NotConfined
}

// tally returns what a finished request adds to the counts and to the totals.
func (r *Request) tally(result Result) (marks, Totals) {
	took, limit := r.Latency(), time.Duration(r.meter.slowAfter.Load())
	m, t := r.marksAfter(took, limit)|isRequest, Totals{Requests: 1}
	switch result {
	case Succeeded, Redirected:
		if result == Redirected && m&isStalled == 0 {
			m |= isRedirected
		}
		if r.timed {
			t.Timed, t.Seconds, t.LogSeconds = 1, took.Seconds(), math.Log(took.Seconds())
		}
	case Failed:
		m, t.Errors = isRequest|isBad|isFailed, 1
	case Rejected:
		m = isRequest | isRejected
	case Denied:
		m, t = isRequest|isRejected, Totals{}
	case Cancelled:
		if took >= max(limit/slowFactor, longWait) {
			m, t.Abandoned = isRequest|isBad|isStalled, 1
		} else if m&isBad == 0 {
			m, t = 0, Totals{}
		}
	case Ignored:
		m, t = 0, Totals{}
	}
	return m, t
}

func (g *meterGroup) remove(r *Request) {
	if r.next != nil {
		r.next.prev = r.prev
	}
	if r.prev != nil {
		r.prev.next = r.next
	} else {
		g.waiting = r.next
	}
	r.group, r.prev, r.next = nil, nil, nil
}

// mark counts a request in the fields in which it has not been counted yet.
func (g *meterGroup) mark(r *Request, m marks, now time.Time) {
	if r.counted&outcomes != 0 || m == r.counted {
		return
	}
	// Rejections raise no suspicion, and a move must not make them more frequent, so all are counted.
	if isEvidence := r.judge(m, now); m&isBad != 0 && (!isEvidence || r.delegated(now)) {
		return
	}
	added, c := m&^r.counted, &g.counts
	if r.counted == isRequest && m&isFailed != 0 {
		c.Cut++
		g.cutSeconds += now.Sub(r.start).Seconds()
	}
	r.counted |= m
	for i, field := range [...]*float64{&c.Requests, &c.Bad, &c.Failed, &c.Stalled, &c.Rejected, &c.Redirected} {
		*field += float64(added >> i & 1)
	}
}

// Take returns what has happened since the last call. slowAfter is the latest result of
// Detector.SlowAfter, or 0.
func (m *Meter) Take(now time.Time, slowAfter time.Duration) (s Sample) {
	m.slowAfter.Store(int64(slowAfter))
	for i := range m.groups {
		g := &m.groups[i]
		g.mu.Lock()
		for r := g.waiting; r != nil; r = r.next {
			switch age, took := r.age(now), time.Duration(r.took.Load()); {
			case took == 0:
				if g.mark(r, r.marksAfter(age, slowAfter), now); r.counted == isRequest|isBad {
					s.Overdue++
				}
			case age-took > streamTime:
				g.mark(r, r.marksAfter(took, slowAfter)|isRequest, now)
			}
		}
		s.Clients[i] = g.counts
		s.Totals.Add(&g.totals, 1)
		s.CutSeconds += g.cutSeconds
		g.counts, g.totals, g.cutSeconds = Counts{}, Totals{}, 0
		g.mu.Unlock()
	}
	return s
}
