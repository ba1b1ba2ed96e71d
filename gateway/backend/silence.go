package backend

import (
	"sync/atomic"
	"time"
)

// responsiveness tracks whether a backend responds to the requests that it is sent. Each
// flag is written about once for each call of Set.Suspects, so requests do not contend.
type responsiveness struct {
	asked, responded atomic.Bool  // since the last call of Set.Suspects
	served           atomic.Int64 // start of the latest successful request, in Unix milliseconds

	waiting bool // the previous period had requests but no response; used only by Set.Suspects
}

func raise(flag *atomic.Bool) {
	if !flag.Load() {
		flag.Store(true)
	}
}

// noteResponse records the response to a request that began at some time.
func (r *responsiveness) noteResponse(status int, began time.Time) {
	const resolution = 100 // milliseconds
	raise(&r.responded)
	if at := began.UnixMilli(); status/100 == 2 && at-r.served.Load() >= resolution {
		r.served.Store(at)
	}
}

// ServedSince reports whether a backend has returned a 2xx status for a request that began after some time.
func (s *Set) ServedSince(name string, since time.Time) bool {
	t, known := s.Find(name)
	return known && t.single != nil && t.single.probes.traffic.served.Load() > since.UnixMilli()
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
