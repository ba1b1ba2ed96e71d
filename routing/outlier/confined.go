package outlier

import (
	"net/url"
	"strings"
	"sync"
	"time"
)

// Confinement says that a bad result is no evidence about a peer, because it keeps happening to a few clients
// or one URL while others succeed there.
type Confinement uint8

// The confinements.
const (
	NotConfined Confinement = iota
	OneClient
	OneURL
)

const (
	// A suspect gains a point for each of its bad results, and loses one for each of its successes and each
	// other bad result. From confinedScore on, it explains its results.
	confinedScore, maxScore = 3, 8
	// A suspect without a bad result for suspectMemory is replaced by the next key that has one.
	suspectMemory = 2 * time.Second
	// maxUnexplained is the number of other bad results since the last success that shows a wider fault.
	maxUnexplained = 3
	// maxRun is the number of changing clients that fail without any success until their URL no longer
	// explains that. Clients ask for nothing else if the first page fails.
	maxRun = 20
	// From mainScore on, a route or a URL stands for the whole service. That takes over 3/4 of the
	// successes for a route, and over half for a URL.
	mainScore, maxMainScore  = 8, 24
	routePenalty, urlPenalty = 3, 1
)

// The kinds of bad result. Each has its own suspects.
const (
	kindFailed = iota
	kindSlow
	kindRejected
	kindCount
)

// The ways to identify the target of a request.
const (
	byRoute = iota
	byURL
)

type targetKeys [2]uint64

func (r *Request) targetKeys() targetKeys {
	target := r.route.Load()
	return targetKeys{byRoute: uint64(uint32(target)), byURL: target}
}

// confiner finds the clients, the one route and the one URL that explain their own bad results.
type confiner struct {
	mu         sync.Mutex
	clients    clientHistory
	targets    [len(targetKeys{})]targetHistory
	worked     routeSet       // those that have succeeded
	runs       [kindCount]int // see maxRun
	lastClient uint64         // of a bad result
}

// targetHistory summarizes the results by route or by URL.
type targetHistory struct {
	suspects [kindCount]suspect
	main     candidate // of the successes
	// last and other are the two different keys that have succeeded most recently.
	last, other keySuccess
}

type keySuccess struct {
	key uint64
	at  time.Time
}

type suspect struct {
	candidate
	since, at   time.Time // of its first and latest bad result
	confined    bool      // its latest bad result was no evidence
	unexplained int       // bad results of other keys since the last success
}

// candidate finds the most frequent key of a sequence, as in the Boyer-Moore majority vote.
type candidate struct {
	key   uint64
	score int
}

func (c *candidate) vote(key uint64, limit, penalty int) {
	if key == c.key {
		c.score = min(c.score+1, limit)
	} else if c.score -= penalty; c.score <= 0 {
		c.key, c.score = key, 1
	}
}

func (c *confiner) succeeded(r *Request, now time.Time) {
	if !c.mu.TryLock() { // a busy peer has enough successes
		return
	}
	defer c.mu.Unlock()
	c.clients.succeeded(r.client, now)
	keys := r.targetKeys()
	c.targets[byRoute].succeeded(keys[byRoute], routePenalty, now)
	c.targets[byURL].succeeded(keys[byURL], urlPenalty, now)
	c.runs = [kindCount]int{}
	c.worked.add(keys[byRoute])
}

// routeSet is a bit set. Its size is a prime, because the low bits of the hash are weak.
type routeSet [64]uint64

const routeSetSize = 4093

func (s *routeSet) add(route uint64) { s[route%routeSetSize/64] |= 1 << (route % routeSetSize % 64) }

func (s *routeSet) has(route uint64) bool {
	return s[route%routeSetSize/64]&(1<<(route%routeSetSize%64)) != 0
}

func (h *targetHistory) succeeded(key uint64, mainPenalty int, now time.Time) {
	h.main.vote(key, maxMainScore, mainPenalty)
	if key != h.last.key {
		h.other = h.last
	}
	h.last = keySuccess{key, now}
	for i := range h.suspects {
		s := &h.suspects[i]
		if s.unexplained = 0; s.key == key {
			s.score, s.confined = max(0, s.score-1), false
		}
	}
}

// judge records a bad result. suspected is also true if it is likely to become confined.
func (c *confiner) judge(r *Request, kind int, now time.Time) (_ Confinement, suspected bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if r.client != c.lastClient {
		c.lastClient, c.runs[kind] = r.client, c.runs[kind]+1
	}
	keys := r.targetKeys()
	excused, s := c.isExcused(keys[byRoute], r.client, kind), c.bestSuspect(keys, kind)
	// What one suspect may explain counts neither for nor against the others.
	switch score := c.clients.explains(r.client, kind, now); {
	case score > 0 && (s == nil || score >= s.score):
		if c.clients.failed(r.client, kind, now); score+1 >= confinedScore {
			return OneClient, true
		}
		suspected = true
	case s != nil:
		s.add(s.key, now)
		suspected = s.unexplained < maxUnexplained
		if s.confined = suspected && s.score >= confinedScore; s.confined {
			return OneURL, true
		}
	default:
		c.clients.failed(r.client, kind, now)
		c.addSuspects(keys, kind, excused, now)
	}
	if excused {
		return OneURL, true
	}
	return NotConfined, suspected
}

// bestSuspect returns the route or URL that is most likely to explain a bad result, or nil.
func (c *confiner) bestSuspect(keys targetKeys, kind int) (best *suspect) {
	for by, key := range keys {
		h := &c.targets[by]
		if h.main.key == key && h.main.score >= mainScore {
			h.main.vote(key, maxMainScore, 0) // it stays the main one while it fails
			continue
		}
		s, other := &h.suspects[kind], h.last
		if other.key == key {
			other = h.other
		}
		othersWork := !other.at.IsZero() && (c.runs[kind] < maxRun || other.at.Sub(s.since) > suspectMemory)
		if s.key == key && othersWork && (best == nil || s.score > best.score) {
			best = s
		}
	}
	return best
}

// addSuspects counts a bad result that no suspect explains. One that is excused replaces only idle suspects.
func (c *confiner) addSuspects(keys targetKeys, kind int, excused bool, now time.Time) {
	for by, key := range keys {
		if s := &c.targets[by].suspects[kind]; !excused {
			s.add(key, now)
		} else if now.Sub(s.at) > suspectMemory {
			*s = suspect{candidate: candidate{key, 1}, since: now, at: now, unexplained: s.unexplained}
		}
	}
}

// isExcused reports whether a route has never worked, so that it cannot show that the peer has become worse.
func (c *confiner) isExcused(route, client uint64, kind int) bool {
	wider := c.runs[kind] >= maxRun || c.targets[byRoute].suspects[kind].unexplained >= maxUnexplained
	return !c.worked.has(route) && !wider && c.clients.otherHasSucceeded(client)
}

// confines is like judge for a request that was moved away from the peer. It records nothing.
func (c *confiner) confines(r *Request, kind int, now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	keys := r.targetKeys()
	for by, key := range keys {
		if s := &c.targets[by].suspects[kind]; s.key == key && s.confined {
			return true
		}
	}
	neverWorked := !c.worked.has(keys[byRoute]) && c.worked != routeSet{}
	return neverWorked || c.clients.explains(r.client, kind, now) >= confinedScore
}

func (s *suspect) add(key uint64, now time.Time) {
	if key != s.key {
		if s.unexplained++; now.Sub(s.at) > suspectMemory {
			s.score = 0
		}
	}
	if s.vote(key, maxScore, 1); key != s.key {
		return
	}
	if s.at, s.confined = now, false; s.score == 1 {
		s.since = now
	}
}

// RouteOf hashes a URL. The lower half stands for its route: the path and the names of the query parameters,
// without the parts that contain digits, because those are often IDs.
func RouteOf(u *url.URL) uint64 {
	const fnvOffset, fnvPrime = 2166136261, 16777619
	route, whole := uint32(fnvOffset), uint32(fnvOffset)
	add := func(part string, isName bool) {
		next := route
		for _, c := range []byte(part) {
			next, whole = (next^uint32(c))*fnvPrime, (whole^uint32(c))*fnvPrime
			isName = isName && (c < '0' || c > '9')
		}
		if isName {
			route = next
		}
		route, whole = route*fnvPrime, whole*fnvPrime
	}
	for segment := range strings.SplitSeq(u.Path, "/") {
		add(segment, true)
	}
	for parameter := range strings.SplitSeq(u.RawQuery, "&") {
		name, value, _ := strings.Cut(parameter, "=")
		add(name, true)
		add(value, false)
	}
	return uint64(whole)<<32 | uint64(route)
}
