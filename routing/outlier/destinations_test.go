package outlier

import (
	"strings"
	"testing"
	"time"
)

func TestRecoveredPeerBecomesADestination(t *testing.T) {
	for name, rate := range map[string]float64{"busy": 20, "idle afterwards": 0} {
		t.Run(name, func(t *testing.T) {
			eachSeed(t, []float64{20, 20, 20}, func(t *testing.T, l *loop) {
				l.run(60)
				l.servers[0].errors, l.servers[1].errors = 1, 1
				l.run(6)
				l.servers[1].errors, l.servers[1].rate = 0, rate
				if l.run(60); rate > 0 && len(l.Excluded("0")) > 0 {
					t.Errorf("%v is still excluded", l.Excluded("0"))
				}
				l.servers[2].disabled, l.servers[2].rate = true, 0
				l.run(20)
				l.run(60)
				l.wantFailedBelow(0, 0.03)
			})
		})
	}
}

func TestPauseOfTheDestinationKeepsTheMove(t *testing.T) {
	eachSeed(t, []float64{50, 50}, func(_ *testing.T, l *loop) {
		l.run(60)
		l.servers[0].errors = 1
		l.run(25)
		l.servers[1].latency = 500 * time.Millisecond
		l.run(2)
		l.servers[1].latency = 20 * time.Millisecond
		l.run(30)
		l.wantFailedBelow(0, 0.03)
	})
}

func TestSignInRedirectsEndTheTrial(t *testing.T) {
	for _, signIn := range []bool{false, true} {
		eachSeed(t, []float64{20, 20}, func(t *testing.T, l *loop) {
			s := l.servers[0]
			s.sessions, s.signIn = 1, signIn
			l.run(60)
			s.errors = 1
			l.run(30)
			evidence := l.State("0").Evidence("requests")
			if l.away(0) > 0.05 || !strings.Contains(evidence, "100% of the moved ones got a 4xx response or a redirect") {
				t.Errorf("%.3f of the requests moved, want at most 0.05, with the evidence %q", l.away(0), evidence)
			}
		})
	}
}

func TestServiceOfRedirectsIsSteered(t *testing.T) {
	for _, share := range []float64{0.5, 1} {
		eachSeed(t, []float64{20, 20}, func(t *testing.T, l *loop) {
			l.everywhere(func(s *server) { s.redirects = share })
			l.run(60)
			l.servers[0].errors = 1
			if l.run(30); l.State("0").Share() > 0.05 {
				t.Errorf("with %v redirects, got the state %+v", share, l.State("0"))
			}
		})
	}
}

func TestStreamsThatFailEverywhereStay(t *testing.T) {
	eachSeed(t, []float64{20, 20}, func(t *testing.T, l *loop) {
		l.run(60)
		l.servers[0].streams = 0.5
		if l.run(120); l.away(0) > 0.03 {
			t.Errorf("%.3f of the requests moved", l.away(0))
		}
	})
}

func TestHangIsAvoidedBesideSteadyErrors(t *testing.T) {
	eachSeed(t, []float64{20, 20}, func(_ *testing.T, l *loop) {
		l.everywhere(func(s *server) { s.errors = 0.15 })
		l.run(60)
		l.servers[0].hangs = 0.5
		l.run(40)
		l.run(60)
		l.wantFailedBelow(0, 0.2)
	})
}

func TestLongPollsDoNotHideAnOverloadedDestination(t *testing.T) {
	for name, overload := range map[string]Result{"503": Failed, "429": Rejected} {
		t.Run(name, func(t *testing.T) {
			eachSeed(t, []float64{20, 20}, func(_ *testing.T, l *loop) {
				l.servers[0].polls = 0.4
				l.servers[1].capacity, l.servers[1].overload = 30, overload
				l.run(60)
				l.servers[0].errors = 1
				l.run(600)
				l.wantFailedBelow(1, 0.015)
			})
		})
	}
}
