package outlier

import (
	"testing"
	"time"
)

// fullPeer gets 100 requests a second, of which it wants to pass on 10.
type fullPeer struct {
	rejectedHere, rejectedElsewhere float64 // shares of the requests
	copes                           bool    // it can serve all requests
	slows                           bool    // it does so slowly
	otherClients                    int     // each of which passes on as many requests

	overflow Overflow
	now      time.Time
	keeps    bool
}

// run returns the number of requests that were passed on, and of those that failed because they were not.
func (p *fullPeer) run(d time.Duration) (passed, failed float64) {
	for range d / time.Second {
		var s Samples
		served, excess := &s.Served.Clients[0], &s.Overflowed.Clients[0]
		*served = Counts{Requests: 90, Rejected: 90 * p.rejectedHere}
		switch {
		case !p.keeps:
			*excess = Counts{Requests: 10, Rejected: 10 * p.rejectedElsewhere}
		case p.slows:
			served.Bad = served.Requests
		case p.copes:
			served.add(Counts{Requests: 10, Rejected: 10 * p.rejectedHere}, 1)
		default:
			served.add(Counts{Requests: 10, Failed: 10, Bad: 10}, 1)
		}
		for i := range p.otherClients {
			s.Overflowed.Clients[1+i] = *excess
		}
		passed, failed, p.now = passed+excess.Requests, failed+served.Failed, p.now.Add(time.Second)
		p.keeps = p.overflow.Step(p.now, time.Second, &s)
	}
	return passed, failed
}

func TestOverflow(t *testing.T) {
	const all = 10 * 3600
	for name, tt := range map[string]struct {
		peer                            fullPeer
		minPassed, maxPassed, maxFailed float64
	}{
		"stateless":           {fullPeer{otherClients: 1}, all, all, 0},
		"some sessions":       {fullPeer{otherClients: 1, rejectedElsewhere: 0.5}, all, all, 0},
		"rejected everywhere": {fullPeer{otherClients: 1, rejectedHere: 0.9, rejectedElsewhere: 0.9}, all, all, 0},
		"sessions":            {fullPeer{otherClients: 1, rejectedElsewhere: 1, copes: true}, 20, all / 500, 0},
		"one bad client":      {fullPeer{rejectedHere: 0.4, rejectedElsewhere: 1, copes: true}, all, all, 0},
		"sessions behind NAT": {fullPeer{rejectedElsewhere: 1, copes: true}, 10, all / 500, 0},
		"slows down":          {fullPeer{otherClients: 1, rejectedElsewhere: 1, slows: true}, 20, all / 500, 0},
		"real overload":       {fullPeer{otherClients: 1, rejectedElsewhere: 0.8}, all * 0.99, all, all / 100},
	} {
		tt.peer.now = time.Unix(0, 0)
		passed, failed := tt.peer.run(time.Hour)
		if passed < tt.minPassed || passed > tt.maxPassed || failed > tt.maxFailed {
			t.Errorf("%s: got %v requests passed on and %v failed, want %v to %v and at most %v",
				name, passed, failed, tt.minPassed, tt.maxPassed, tt.maxFailed)
		}
	}
}

func TestOverflowResumesWhenSessionsAreShared(t *testing.T) {
	p := fullPeer{otherClients: 1, rejectedElsewhere: 1, copes: true, now: time.Unix(0, 0)}
	p.run(time.Minute)
	p.rejectedElsewhere = 0
	if p.run(keepTime); p.keeps {
		t.Errorf("the peer still keeps its requests after %v", keepTime)
	}
}

func TestOverflowIsKeptAgainAfterBriefErrors(t *testing.T) {
	p := fullPeer{otherClients: 1, rejectedElsewhere: 1, copes: true, now: time.Unix(0, 0)}
	p.run(time.Minute)
	p.copes = false
	if p.run(6 * time.Second); p.keeps {
		t.Error("the peer keeps its requests although they fail")
	}
	p.copes = true
	if p.run(20 * time.Second); !p.keeps {
		t.Error("the peer still passes on requests that are rejected")
	}
}
