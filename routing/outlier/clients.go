package outlier

import (
	"slices"
	"time"
)

const (
	// clientMemory is how long a bad result says something about a client, and a success about the peer.
	clientMemory = 15 * time.Second
	// workingMemory is how long a client counts as working while the peer does.
	workingMemory = time.Minute
	// maxClients is the number of working clients that are remembered, and also that of failing ones.
	maxClients = 8
)

// clientHistory tells a minority of clients that keep failing from a fault of the peer.
type clientHistory struct {
	working [maxClients]keySuccess // the latest first
	failing [kindCount][maxClients]failingClient
	// newcomers counts the clients that have begun to fail since the last success.
	newcomers [kindCount]int
}

type failingClient struct {
	candidate
	at time.Time // of its latest bad result
}

func (f *failingClient) scoreAt(now time.Time) int {
	if f.score == 0 || now.Sub(f.at) >= clientMemory {
		return 0
	}
	return f.score
}

// find returns nil unless a client has had bad results.
func (h *clientHistory) find(client uint64, kind int) *failingClient {
	for i := range h.failing[kind] {
		if f := &h.failing[kind][i]; f.key == client && f.score > 0 {
			return f
		}
	}
	return nil
}

func (h *clientHistory) succeeded(client uint64, now time.Time) {
	i := slices.IndexFunc(h.working[:], func(s keySuccess) bool { return s.key == client })
	if i < 0 {
		i = maxClients - 1
	}
	copy(h.working[1:], h.working[:i])
	h.working[0], h.newcomers = keySuccess{client, now}, [kindCount]int{}
	for kind := range kindCount {
		if f := h.find(client, kind); f != nil {
			f.score /= 2 // so that random errors do not add up
		}
	}
}

// failed records a bad result. A new client replaces the one with the lowest score.
func (h *clientHistory) failed(client uint64, kind int, now time.Time) {
	f := h.find(client, kind)
	if f == nil {
		f = &h.failing[kind][0]
		for i := range h.failing[kind] {
			o := &h.failing[kind][i]
			if less := f.scoreAt(now) - o.scoreAt(now); less > 0 || less == 0 && o.at.Before(f.at) {
				f = o
			}
		}
		*f = failingClient{}
		h.newcomers[kind]++
	}
	f.key, f.score, f.at = client, min(f.scoreAt(now)+1, maxScore), now
}

// explains returns the score of a failing client if at least as many clients work as keep failing, and otherwise 0.
// The more clients have had bad results, the higher the score must be, because it may be due to chance.
func (h *clientHistory) explains(client uint64, kind int, now time.Time) (score int) {
	if now.Sub(h.working[0].at) >= clientMemory || h.newcomers[kind] > maxUnexplained {
		return 0
	}
	var working, affected, persistent int
	for _, s := range h.working {
		if now.Sub(s.at) < workingMemory && h.find(s.key, kind) == nil {
			working++
		}
	}
	for _, f := range h.failing[kind] {
		switch n := f.scoreAt(now); {
		case n == 0:
		case f.key == client:
			score = n
		case n > 1:
			affected, persistent = affected+1, persistent+1
		default:
			affected++
		}
	}
	if working <= persistent || score+1 < affected {
		return 0
	}
	return score
}

func (h *clientHistory) otherHasSucceeded(client uint64) bool {
	return slices.ContainsFunc(h.working[:2], func(s keySuccess) bool { return s.key != client && !s.at.IsZero() })
}
