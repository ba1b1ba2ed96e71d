package backend

import (
	"net/http"
	"sync/atomic"
	"time"
)

// responsiveness tracks whether a backend responds to the requests that it is sent. Each
// flag is written about once for each call of Set.Suspects, so requests do not contend.
type responsiveness struct {
	asked, responded atomic.Bool               // since the last call of Set.Suspects
	served, notFound atomic.Pointer[time.Time] // start of the latest request that got 2xx or 404, or nil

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
	latest := &r.served
	if status == http.StatusNotFound {
		latest = &r.notFound
	} else if status/100 != 2 {
		return
	}
	if last := latest.Load(); last == nil || began.Sub(*last) >= resolution {
		latest.Store(new(began))
	}
}

// ResponsesSince reports whether a backend has returned 2xx, and 404, for requests that began after some time.
func (s *Set) ResponsesSince(name string, since time.Time) (served, notFound bool) {
	t, known := s.Find(name)
	if !known || t.single == nil {
		return false, false
	}
	recent := func(at *time.Time) bool { return at != nil && at.After(since) }
	return recent(t.single.probes.traffic.served.Load()), recent(t.single.probes.traffic.notFound.Load())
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
