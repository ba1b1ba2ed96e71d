package jwt

import "sync"

// cacheBytes limits the estimated memory of all cached tokens.
const cacheBytes = 32 << 20

// tokenCache holds verified tokens by their text, in two generations. When the recent one is
// full, the older one is dropped, so that only tokens that are still in use survive.
type tokenCache struct {
	mu            sync.RWMutex
	recent, older map[string]cacheEntry
	recentBytes   int
}

type cacheEntry struct {
	text  string // a copy that does not keep the rest of a request in memory
	token *Token
}

func (c *tokenCache) get(text string) *Token {
	c.mu.RLock()
	e, recent := c.recent[text]
	if !recent {
		e = c.older[text]
	}
	c.mu.RUnlock()
	if !recent && e.token != nil {
		c.put(e)
	}
	return e.token
}

func (c *tokenCache) put(e cacheEntry) {
	size := e.size()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.recent == nil || c.recentBytes+size > cacheBytes/2 {
		c.recent, c.older, c.recentBytes = map[string]cacheEntry{}, c.recent, 0
	}
	c.recent[e.text] = e
	c.recentBytes += size
}

// size estimates the memory of an entry.
func (e cacheEntry) size() int {
	const perToken, perClaim, perValue = 400, 80, 32
	n := perToken + len(e.text)
	if e.token.Text != e.text {
		n += len(e.token.Text)
	}
	for name, values := range e.token.claims {
		n += perClaim + len(name)
		for _, v := range values {
			n += perValue + len(v)
		}
	}
	return n
}
