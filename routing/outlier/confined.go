package outlier

import (
	"net/url"
	"strings"
	"sync"
	"time"
)

// Confinement says that a bad result is no evidence about a peer, because it keeps happening to one client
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
	// A URL stands for the whole service from mainScore on, which takes over 3/4 of the successes.
	mainScore, maxMainScore, mainPenalty = 8, 24, 3
	// successMemory is how long a success shows that the peer works.
	successMemory = 15 * time.Second
)

// The kinds of bad result. Each has its own suspects.
const (
	kindFailed = iota
	kindSlow
	kindRejected
	kindCount
)

// confiner finds the one client and the one URL that explain their own bad results.
type confiner struct {
	mu            sync.Mutex
	clients, urls keyHistory
	worked        [64]uint64 // a bit set of the routes that have succeeded
	mainURL       candidate
}

// keyHistory summarizes the results by client or by URL.
type keyHistory struct {
	suspects [kindCount]suspect
	// last and other are the two different keys that have succeeded most recently.
	last, other keySuccess
}

type keySuccess struct {
	key uint64
	at  time.Time
}

type suspect struct {
	candidate
	at          time.Time // of its latest bad result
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
	route := r.route.Load()
	c.urls.succeeded(route, now)
	c.mainURL.vote(route, maxMainScore, mainPenalty)
	word, bit := c.workedBit(route)
	*word |= bit
}

func (c *confiner) workedBit(route uint64) (word *uint64, bit uint64) {
	i := route % 4093 // a prime, because the low bits of the hash are weak
	return &c.worked[i/64], 1 << (i % 64)
}

func (h *keyHistory) succeeded(key uint64, now time.Time) {
	if key != h.last.key {
		h.other = h.last
	}
	h.last = keySuccess{key, now}
	for i := range h.suspects {
		s := &h.suspects[i]
		if s.unexplained = 0; s.key == key {
			s.score = max(0, s.score-1)
		}
	}
}

// judge records a bad result. suspected is also true if it is likely to become confined.
func (c *confiner) judge(r *Request, kind int, now time.Time) (_ Confinement, suspected bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	route := r.route.Load()
	isMain := c.mainURL.key == route && c.mainURL.score >= mainScore
	if isMain { // it stays so while it fails
		c.mainURL.vote(route, maxMainScore, 0)
	}
	byClient := c.clients.mayExplain(kind, r.client, now.Add(-successMemory))
	byURL := !isMain && c.urls.mayExplain(kind, route, time.Time{})
	word, bit := c.workedBit(route)
	// What one suspect may explain counts neither for nor against the other.
	switch client, url := &c.clients.suspects[kind], &c.urls.suspects[kind]; {
	case byClient && (!byURL || client.score >= url.score):
		return client.confirm(OneClient, now)
	case byURL:
		return url.confirm(OneURL, now)
	case *word&bit == 0 && now.Sub(c.urls.last.at) < successMemory && url.unexplained < maxUnexplained:
		return OneURL, true // it has never worked, so it cannot show that the peer has become worse
	default:
		client.add(r.client, now)
		url.add(route, now)
	}
	return NotConfined, false
}

// mayExplain reports whether a bad result is that of the suspect, and another key has succeeded after a time.
func (h *keyHistory) mayExplain(kind int, key uint64, after time.Time) bool {
	s, other := &h.suspects[kind], h.last
	if other.key == key {
		other = h.other
	}
	return s.key == key && other.at.After(after)
}

// confirm counts a bad result of the suspect, and returns the results of judge.
func (s *suspect) confirm(c Confinement, now time.Time) (_ Confinement, suspected bool) {
	s.add(s.key, now)
	if suspected = s.unexplained < maxUnexplained; !suspected || s.score < confinedScore {
		c = NotConfined
	}
	return c, suspected
}

func (s *suspect) add(key uint64, now time.Time) {
	if key != s.key {
		if s.unexplained++; now.Sub(s.at) > suspectMemory {
			s.score = 0
		}
	}
	if s.vote(key, maxScore, 1); key == s.key {
		s.at = now
	}
}

// RouteOf hashes the path of a URL and the names of its query parameters. Parts with digits are left out,
// because they are often IDs.
func RouteOf(u *url.URL) uint64 {
	const fnvOffset, fnvPrime = 14695981039346656037, 1099511628211
	hash := uint64(fnvOffset)
	add := func(part string) {
		next := hash
		for _, c := range []byte(part) {
			if next = (next ^ uint64(c)) * fnvPrime; c >= '0' && c <= '9' {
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
	return hash
}
