package outlier

import (
	"cmp"
	"slices"
	"sync"
	"time"
)

// Confinement says that a bad result is no evidence about a peer, because it keeps happening to a few clients
// or URLs while others succeed there.
type Confinement uint8

// The confinements.
const (
	NotConfined Confinement = iota
	OneClient
	OneURL
)

const (
	// A suspect gains a point for each bad result, and loses half of its points with each success.
	// From confinedScore on, its results are no evidence.
	confinedScore, maxScore = 3, 8
	// A keyHistory remembers more suspects of each kind than working keys, so that suspects can be the majority.
	maxWorking, maxSuspects = 8, 12
	// resultMemory is how long a bad result says something about its key, and a success about the peer.
	resultMemory = 15 * time.Second
	// workingMemory is how long before the peer's latest success a key must have succeeded to count as working.
	workingMemory = time.Minute
	// A suspect is confirmed if another key succeeds this long after its first bad result.
	confirmationTime = 2 * time.Second
	// maxUnexplained is the number of unexplained bad results since the last success that shows a wider fault.
	maxUnexplained = 3
	// maxRun is the number of changing clients that fail without any success until only confirmed suspects
	// explain that. Clients ask for nothing else if the first page fails.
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

// The keys of a request. If several explain a result equally well, the first is chosen.
const (
	byClient = iota
	byRoute
	byURL
	keyCount
)

func (r *Request) keys() [keyCount]uint64 {
	target := r.route.Load()
	return [...]uint64{byClient: r.client, byRoute: uint64(uint32(target)), byURL: target}
}

// confiner finds the clients, routes and URLs that explain their own bad results. One rule applies to all three:
// a key that keeps failing is no evidence as long as more keys work than keep failing.
type confiner struct {
	mu        sync.Mutex
	histories [keyCount]keyHistory
	worked    routeSet // the routes that have ever succeeded

	// These fields describe the bad results since the last success.
	unexplained, run [kindCount]int
	lastClient       uint64
}

// keyHistory summarizes the results by client, by route or by URL.
type keyHistory struct {
	working  [maxWorking]keySuccess // the latest first
	suspects [kindCount][]suspect
	main     majorityVote // of the successes; unused for clients
}

type keySuccess struct {
	key uint64
	at  time.Time
}

// suspect is a key that has had bad results recently.
type suspect struct {
	key       uint64
	score     int
	since, at time.Time // of its first and latest bad result
}

// majorityVote finds the most frequent key of a sequence, as in the Boyer-Moore algorithm.
type majorityVote struct {
	key   uint64
	score int
}

func (m *majorityVote) add(key uint64, penalty int) {
	if key == m.key {
		m.score = min(m.score+1, maxMainScore)
	} else if m.score -= penalty; m.score <= 0 {
		m.key, m.score = key, 1
	}
}

func (m *majorityVote) hasElected(key uint64) bool { return m.key == key && m.score >= mainScore }

func (c *confiner) succeeded(r *Request, now time.Time) {
	if !c.mu.TryLock() { // a busy peer has enough successes
		return
	}
	defer c.mu.Unlock()
	keys := r.keys()
	for by, key := range keys {
		c.histories[by].succeeded(key, now)
	}
	c.histories[byRoute].main.add(keys[byRoute], routePenalty)
	c.histories[byURL].main.add(keys[byURL], urlPenalty)
	c.worked.add(keys[byRoute])
	c.unexplained, c.run = [kindCount]int{}, [kindCount]int{}
}

func (h *keyHistory) succeeded(key uint64, now time.Time) {
	i := slices.IndexFunc(h.working[:], func(s keySuccess) bool { return s.key == key })
	if i < 0 {
		i = maxWorking - 1
	}
	copy(h.working[1:], h.working[:i])
	h.working[0] = keySuccess{key, now}
	for kind := range kindCount {
		if s := h.find(key, kind); s != nil {
			s.score /= 2
		}
	}
}

func (h *keyHistory) find(key uint64, kind int) *suspect {
	for i := range h.suspects[kind] {
		if s := &h.suspects[kind][i]; s.key == key && s.score > 0 {
			return s
		}
	}
	return nil
}

// failed records a bad result. If there is no room, a new suspect replaces the weakest one.
func (h *keyHistory) failed(key uint64, kind int, now time.Time) {
	if s := h.find(key, kind); s != nil {
		s.score, s.at = min(s.score+1, maxScore), now
		return
	}
	all := h.suspects[kind]
	slices.SortFunc(all, func(a, b suspect) int { return cmp.Or(b.score-a.score, b.at.Compare(a.at)) })
	h.suspects[kind] = append(all[:min(len(all), maxSuspects-1)], suspect{key, 1, now, now})
}

// judge records a bad result. suspected is also true if it is likely to become confined.
func (c *confiner) judge(r *Request, kind int, now time.Time) (_ Confinement, suspected bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	keys := r.keys()
	culprit, score := c.explain(keys, kind, now)
	confined, excused := score+1 >= confinedScore, c.isExcused(keys, kind)
	if r.client != c.lastClient && !(confined && culprit == byClient) {
		c.lastClient = r.client
		c.run[kind]++
	}
	if score == 0 && !excused {
		c.unexplained[kind]++
	}
	for by, key := range keys {
		h := &c.histories[by]
		if h.main.hasElected(key) {
			h.main.add(key, 0) // it stays the main one while it fails
		}
		if !confined || by == culprit { // what one key explains does not count against the others
			h.failed(key, kind, now)
		}
	}
	switch {
	case confined && culprit == byClient:
		return OneClient, true
	case confined, excused:
		return OneURL, true
	}
	return NotConfined, score > 0
}

// confines is like judge for a request that was moved away from the peer. It records nothing.
func (c *confiner) confines(r *Request, kind int, now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	keys := r.keys()
	_, score := c.explain(keys, kind, now)
	return score >= confinedScore || !c.worked.has(keys[byRoute]) && c.worked != routeSet{}
}

// isExcused reports whether a route has never worked, so that it cannot show that the peer has become worse.
func (c *confiner) isExcused(keys [keyCount]uint64, kind int) bool {
	isOther := func(s keySuccess) bool { return s.key != keys[byClient] && !s.at.IsZero() }
	wider := c.run[kind] >= maxRun || c.unexplained[kind] >= maxUnexplained
	return !c.worked.has(keys[byRoute]) && !wider && slices.ContainsFunc(c.histories[byClient].working[:2], isOther)
}

// explain returns the key that best explains a bad result, and its score. That is 0 if there is none.
func (c *confiner) explain(keys [keyCount]uint64, kind int, now time.Time) (culprit, score int) {
	for by, key := range keys {
		h := &c.histories[by]
		h.suspects[kind] = slices.DeleteFunc(h.suspects[kind], func(s suspect) bool {
			return s.score == 0 || now.Sub(s.at) >= resultMemory
		})
		if s := h.find(key, kind); s != nil && s.score > score && !h.main.hasElected(key) && c.othersWork(by, s, kind, now) {
			culprit, score = by, s.score
		}
	}
	return culprit, score
}

// othersWork reports whether the peer works for most keys other than that of a suspect.
func (c *confiner) othersWork(by int, s *suspect, kind int, now time.Time) bool {
	h := &c.histories[by]
	latest := h.working[0].at
	confirmed := latest.Sub(s.since) > confirmationTime
	if c.unexplained[kind] > maxUnexplained || !confirmed && (c.run[kind] >= maxRun || now.Sub(latest) >= resultMemory) {
		return false
	}
	var working, affected, persistent int
	for _, w := range h.working {
		if !w.at.IsZero() && latest.Sub(w.at) < workingMemory && h.find(w.key, kind) == nil {
			working++
		}
	}
	for _, other := range h.suspects[kind] {
		if other.key == s.key || by != byClient && !c.worked.has(other.key) {
			continue
		}
		if affected++; other.score > 1 {
			persistent++
		}
	}
	// The more keys have had bad results, the more likely a low score is due to chance.
	return working > persistent && s.score+1 >= min(affected, maxScore)
}
