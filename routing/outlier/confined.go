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
	confinedScore, maxScore = 3, 16
	// maxUnexplained is the number of other bad results since the last success that shows a wider fault.
	maxUnexplained = 2
	// A client or URL stands for the whole service from mainScore on, which takes over 3/4 of the successes.
	mainScore, maxMainScore, mainPenalty = 8, 24, 3
	// clientMemory is how long other clients count if one has had most successes.
	clientMemory = 30 * time.Second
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
}

// keyHistory summarizes the results by client or by URL.
type keyHistory struct {
	suspects [kindCount]suspect
	main     candidate // for the key with most successes
	// last and other are the two different keys that have succeeded most recently.
	last, other keySuccess
}

type keySuccess struct {
	key uint64
	at  time.Time
}

type suspect struct {
	candidate
	unexplained int // bad results of other keys since the last success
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
	c.urls.succeeded(r.route.Load(), now)
}

func (h *keyHistory) succeeded(key uint64, now time.Time) {
	if h.main.vote(key, maxMainScore, mainPenalty); key != h.last.key {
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

// judge records a bad result.
func (c *confiner) judge(r *Request, kind int, now time.Time) Confinement {
	c.mu.Lock()
	defer c.mu.Unlock()
	route := r.route.Load()
	byClient := c.clients.mayExplain(kind, r.client, now.Add(-clientMemory))
	byURL := c.urls.mayExplain(kind, route, now)
	client, url := &c.clients.suspects[kind], &c.urls.suspects[kind]
	if byClient || !byURL { // what one suspect may explain does not count against the other
		client.add(r.client)
	}
	if byURL || !byClient {
		url.add(route)
	}
	switch {
	case byClient && client.score >= confinedScore:
		return OneClient
	case byURL && url.score >= confinedScore:
		return OneURL
	}
	return NotConfined
}

// mayExplain reports whether a bad result is that of the suspect, and others succeed. If the suspect stands for the
// whole service, another key must have succeeded after the time recent.
func (h *keyHistory) mayExplain(kind int, key uint64, recent time.Time) bool {
	s, other := &h.suspects[kind], h.last
	if other.key == key {
		other = h.other
	}
	isMain := h.main.key == key && h.main.score >= mainScore
	if isMain { // it stays so while it fails
		h.main.vote(key, maxMainScore, 0)
	}
	return s.key == key && !other.at.IsZero() && s.unexplained < maxUnexplained && (!isMain || other.at.After(recent))
}

func (s *suspect) add(key uint64) {
	if s.vote(key, maxScore, 1); key != s.key {
		s.unexplained++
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
