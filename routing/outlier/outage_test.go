package outlier

import (
	"math/rand/v2"
	"net/netip"
	"testing"
	"time"
)

// outageRun sends ten requests a second to a peer, and one in five of them is a write.
type outageRun struct {
	Meter
	rng *rand.Rand
	now time.Time
}

// send returns the number of writes, and how many of them have left the peer.
func (r *outageRun) send(requests int, peerErrors, otherErrors float64) (writes, followed int) {
	result := func(errors float64) Result {
		if r.rng.Float64() < errors {
			return Failed
		}
		return Succeeded
	}
	for i := range requests {
		r.now = r.now.Add(100 * time.Millisecond)
		isWrite := i%5 == 4
		if isWrite {
			writes++
		}
		if r.Outage.Diverts(&State{}, !isWrite, false, r.now) {
			if isWrite {
				followed++
				r.Outage.Diverted(result(otherErrors))
			}
			continue
		}
		got := result(peerErrors)
		var request Request
		r.Begin(&request, netip.Addr{}, r.now, false)
		if request.End(got, r.now); got == Failed && !isWrite && r.Outage.Failing(false, r.now) {
			r.Outage.Repeated(result(otherErrors), r.now)
		}
	}
	return writes, followed
}

func TestWritesFollowAnOutageButNotRandomErrors(t *testing.T) {
	for seed := range uint64(20) {
		r := &outageRun{rng: rand.New(rand.NewPCG(seed, 1)), now: time.Unix(1e9, 0)}
		if writes, followed := r.send(20000, 0.3, 0.3); 400*followed > writes {
			t.Errorf("seed %d: %d of %d writes follow random errors", seed, followed, writes)
		}
		if writes, followed := r.send(100, 1, 0); followed < writes-(maxStreak+minRescues)/5 {
			t.Errorf("seed %d: %d of %d writes follow an outage after random errors", seed, followed, writes)
		}
		r.send(1000, 0, 0)
		if _, followed := r.send(minStreak+2, 1, 0); followed != 1 {
			t.Errorf("seed %d: the first write does not follow the outage of a healthy peer", seed)
		}
	}
}

func TestSessionsOutlastAPause(t *testing.T) {
	for _, stalled := range []bool{true, false} {
		var m Meter
		var requests [minStreak]Request
		now := time.Unix(1e9, 0)
		for i := range requests {
			m.Begin(&requests[i], netip.Addr{}, now, true)
			requests[i].Fail(stalled, now)
		}
		o := &m.Outage
		if !o.Failing(false, now) || o.Failing(true, now) == stalled || !o.Failing(true, now.Add(pauseTime)) {
			t.Errorf("stalled %t: sessions must move immediately after errors, and only later after stalls", stalled)
		}
	}
}
