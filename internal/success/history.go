package success

import (
	"cmp"
	"slices"
	"time"
)

const (
	// The short window finds the outage of a busy service quickly, and the long one that of a quiet service.
	shortWindow, longWindow = 15, 120 // seconds
	bucketsPerWindow        = 5
	pastWindows             = 5
	// changeDelay is how long a change can take to affect requests.
	changeDelay = 20 * time.Second
	// forgetAfter is the number of seconds with at most doubtful requests after which failures no longer count.
	forgetAfter = 60
)

// History holds the recent results of one service's requests at one gateway. Its zero value is ready to use.
type History struct {
	short, long buckets
	streak      uint64
	clients     uint64
	idle        int
}

// buckets holds the latest window, and then those before it.
type buckets struct {
	counts  [(1 + pastWindows) * bucketsPerWindow]Counts
	seconds int
}

func (b *buckets) add(c Counts, window int) {
	if b.seconds%(window/bucketsPerWindow) == 0 {
		copy(b.counts[1:], b.counts[:])
		b.counts[0] = Counts{}
	}
	b.counts[0] = b.counts[0].Plus(c)
	b.seconds++
}

func (b *buckets) window(i int) (sum Counts) {
	for _, c := range b.counts[i*bucketsPerWindow:][:bucketsPerWindow] {
		sum = sum.Plus(c)
	}
	return sum
}

// pastWindow is like window, but leaves out successes that came in one burst, because they raise no expectations.
func (b *buckets) pastWindow(i int) Counts {
	sum := b.window(i)
	for _, c := range b.counts[i*bucketsPerWindow:][:bucketsPerWindow] {
		if c.Succeeded >= minRequests && 3*c.Succeeded > 2*sum.Succeeded {
			sum.Succeeded -= c.Succeeded
			break
		}
	}
	return sum
}

// compare compares the latest window with the median of the earlier ones. After a change, the window
// just before it is enough.
func (b *buckets) compare(window int, sinceChange time.Duration) Comparison {
	var all [pastWindows]Counts
	past := all[:min(max(1, (b.seconds-1)/window), pastWindows)]
	for i := range past {
		past[i] = b.pastWindow(1 + i)
	}
	previous := past[0]
	slices.SortFunc(past, func(a, b Counts) int { return cmp.Compare(a.Succeeded, b.Succeeded) })
	c := Comparison{Before: past[len(past)/2], Now: b.window(0)}
	c.Changed = sinceChange <= time.Duration(window)*time.Second+changeDelay
	if c.Changed && previous.Succeeded > c.Before.Succeeded {
		c.Before = previous
	}
	return c
}

func (b *buckets) forgetFailures(keepDoubtful bool) {
	for i, c := range b.counts[:bucketsPerWindow] {
		if b.counts[i] = (Counts{Succeeded: c.Succeeded}); keepDoubtful {
			b.counts[i].Doubtful = c.Doubtful
		}
	}
}

// Add adds the results of one second. clients has one of 64 bits set for each client whose
// request was rejected although its path has succeeded before.
func (h *History) Add(c Counts, clients uint64) {
	h.short.add(c, shortWindow)
	h.long.add(c, longWindow)
	h.streak, h.clients, h.idle = h.streak+c.Failed, h.clients|clients, h.idle+1
	if c.Total() > c.Doubtful {
		h.idle = 0
	}
	if h.idle == forgetAfter {
		h.long.forgetFailures(true)
	}
	if c.Succeeded > 0 || h.long.window(0).Bad() == 0 {
		h.streak, h.clients = 0, 0
	}
	if now := h.short.window(0); now.Succeeded > now.Bad() {
		h.long.forgetFailures(false)
	}
}

// ForgetFailures drops the recent failures, because their cause has ended or they are intended.
func (h *History) ForgetFailures() {
	h.short.forgetFailures(false)
	h.long.forgetFailures(false)
	h.streak, h.clients = 0, 0
}

// Evidence summarizes the history, given the time since the plan or an override last changed.
func (h *History) Evidence(sinceChange time.Duration) Evidence {
	e := Evidence{
		Short: h.short.compare(shortWindow, sinceChange), Long: h.long.compare(longWindow, sinceChange),
		Streak: h.streak, Clients: h.clients,
	}
	e.Succeeding = e.Short.Now.Succeeded > 0 && e.Streak == 0
	return e
}
