package backend

import (
	"sync/atomic"
	"time"
)

// responsiveness tracks whether a backend responds to the requests that it is sent. Each
// flag is written about once for each call of Set.Suspects, so requests do not contend.
type responsiveness struct {
	asked, responded atomic.Bool               // since the last call of Set.Suspects
	served           atomic.Pointer[time.Time] // start of the latest successful request; nil before the first

	waiting bool // the previous period had requests but no response; used only by Set.Suspects
}

func raise(flag *atomic.Bool) {
	if !flag.Load() {
		flag.Store(true)
	}
}

// noteResponse records the response to a request that began at some time.
func (r *responsiveness) noteResponse(status int, began time.Time) {
	const resolution = 100 * time.Millisecond
	raise(&r.responded)
	if last := r.served.Load(); status/100 == 2 && (last == nil || began.Sub(*last) >= resolution) {
		r.served.Store(new(began))
	}
}

// ServedSince reports whether a backend has returned a 2xx status for a request that began after some time.
func (s *Set) ServedSince(name string, since time.Time) bool {
	t, known := s.Find(name)
	if !known || t.single == nil {
		return false
	}
	last := t.single.probes.traffic.served.Load()
	return last != nil && last.After(since)
}

// Suspects lists the backends that were sent requests before the previous call and have
// not responded to any since. One goroutine calls it periodically.
func (s *Set) Suspects() (names []string) {
	for _, e := range s.endpoints {
		r := &e.probes.traffic
		asked, responded := r.asked.Swap(false), r.responded.Swap(false)
		if r.waiting && !responded {
			names = append(names, e.name)
		}
		r.waiting = asked && !responded
	}
	return names
}
