package repeat

import (
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"
)

// minStall is the shortest wait after which a request is repeated.
const minStall = time.Second

// score rises with prompt responses, and falls with long waits. Concurrent updates may be lost, which does not
// matter for an estimate.
type score struct {
	atomic.Int32
	rose, fell atomic.Int32 // the period of the last such change
}

const (
	// A score changes at most once in each of these periods, so a pause of the application counts as one wait.
	risePeriod, fallPeriod = 100 * time.Millisecond, 5 * time.Second

	waitPenalty = 100
	maxScore    = 3 * waitPenalty
	// promptRoute and promptLately are the scores from which a long wait is unusual.
	promptRoute, promptLately = 50, 3
)

func (s *score) add(prompt bool, at time.Duration) {
	change, last, period := int32(1), &s.rose, risePeriod
	if !prompt {
		change, last, period = -waitPenalty, &s.fell, fallPeriod
	}
	if n := int32(at / period); last.Load() != n {
		last.Store(n)
		s.Store(min(max(s.Load()+change, -maxScore), maxScore))
	}
}

// Stalls tells a stalled request from a long poll, by the earlier responses of a service. It is safe for
// concurrent use.
type Stalls struct {
	Epoch time.Time // any recent time; required

	slowAfter atomic.Int64
	responded atomic.Int64 // the time since Epoch at which a request last began that got a prompt response
	all       score
	routes    [251]score
}

// SetSlowAfter sets the latency above which steering counts a request as slow, or 0 if it is unknown.
func (s *Stalls) SetSlowAfter(d time.Duration) { s.slowAfter.Store(int64(d)) }

// After returns the wait that is far beyond the usual latency.
func (s *Stalls) After() time.Duration { return max(minStall, 2*time.Duration(s.slowAfter.Load())) }

// Learn records how long a request has waited, unless a second attempt has rescued it.
func (s *Stalls) Learn(u *url.URL, start time.Time, waited time.Duration, succeeded bool) {
	prompt := waited < s.After()
	if prompt && !succeeded {
		return
	} else if prompt {
		s.responded.Store(int64(start.Sub(s.Epoch)))
	}
	s.all.add(prompt, start.Sub(s.Epoch)+waited)
	s.route(u).add(prompt, start.Sub(s.Epoch)+waited)
}

// IsUnusual reports whether a request that has waited for After has stalled. That is so if such requests get
// prompt responses. If too few of them are known, the whole service must also have been silent since it began.
func (s *Stalls) IsUnusual(r *http.Request, start time.Time) bool {
	if strings.Contains(r.Header.Get("Accept"), "stream") || strings.Contains(r.Header.Get("Prefer"), "wait") {
		return false
	}
	route := s.route(r.URL).Load()
	wasPrompt := route >= 0 && max(route, s.all.Load()) >= promptLately
	return route >= promptRoute || wasPrompt && s.SilentSince(start)
}

// Patience returns how long a second attempt may take. It is short, because the client may be waiting for
// an error, unless such requests usually wait.
func (s *Stalls) Patience(u *url.URL) time.Duration {
	const longPoll = 2 * time.Minute
	if s.route(u).Load() < 0 {
		return longPoll
	}
	return 2 * s.After()
}

// SilentSince reports whether no later request has had a prompt response.
func (s *Stalls) SilentSince(start time.Time) bool {
	return s.responded.Load() <= int64(start.Sub(s.Epoch))
}

// route returns the score of requests with the same path and names of query parameters. Segments with
// digits are left out, because they are often IDs.
func (s *Stalls) route(u *url.URL) *score {
	const fnvOffset, fnvPrime uint32 = 2166136261, 16777619
	hash := fnvOffset
	add := func(part string) {
		next := hash
		for _, c := range []byte(part) {
			if next = (next ^ uint32(c)) * fnvPrime; c >= '0' && c <= '9' {
				next = hash
				break
			}
		}
		hash = next * fnvPrime
	}
	for segment := range strings.SplitSeq(u.Path, "/") {
		add(segment)
	}
	for parameter := range strings.SplitSeq(u.RawQuery, "&") {
		name, _, _ := strings.Cut(parameter, "=")
		add(name)
	}
	return &s.routes[hash%uint32(len(s.routes))]
}
