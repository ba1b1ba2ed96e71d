package outlier

import "testing"

func disable(s *server) { s.disabled, s.rate = true, 0 }

func TestUsualRejectionsDoNotHideAnOverloadedDestination(t *testing.T) {
	for name, tt := range map[string]struct {
		rejected int // the server whose clients get 404 responses
		overload Result
	}{
		"origin and 503": {0, Failed}, "lost peer and 503": {2, Failed}, "lost peer and 429": {2, Rejected},
	} {
		t.Run(name, func(t *testing.T) {
			eachSeed(t, []float64{20, 20, 2}, func(_ *testing.T, l *loop) {
				l.servers[tt.rejected].notFound = 0.4
				l.servers[1].capacity, l.servers[1].overload = 28, tt.overload
				l.run(120)
				disable(l.servers[2])
				l.run(30)
				l.servers[0].errors = 1
				l.run(300)
				l.wantFailedBelow(1, 0.02)
			})
		})
	}
}

func TestFewDisplacedClientsDoNotExplainAHang(t *testing.T) {
	eachSeed(t, []float64{20, 20, 2}, func(t *testing.T, l *loop) {
		l.servers[2].polls = 0.5
		l.run(120)
		disable(l.servers[2])
		l.run(30)
		l.servers[0].hangs, l.servers[1].hangs = 0.5, 0.5
		if l.run(15); !l.State("0").Failing || !l.State("1").Failing {
			t.Errorf("got %+v and %+v, want both failing", l.State("0"), l.State("1"))
		}
	})
	eachSeed(t, []float64{20, 20, 2}, func(_ *testing.T, l *loop) {
		l.servers[2].polls = 0.5
		l.run(120)
		disable(l.servers[2])
		l.servers[0].hangs = 0.5
		l.run(40)
		l.run(120)
		l.wantFailedBelow(0, 0.03)
	})
}

func TestLongPollsOfDisplacedClientsDoNotLimitAMove(t *testing.T) {
	for name, fault := range map[string]func(*server){
		"avoided":        func(s *server) { s.errors = 1 },
		"out of service": disable,
	} {
		t.Run(name, func(t *testing.T) {
			eachSeed(t, []float64{20, 20, 20}, func(t *testing.T, l *loop) {
				l.servers[1].polls = 0.4
				l.run(60)
				l.servers[0].errors = 1
				fault(l.servers[1])
				l.run(30)
				// DNS has moved the clients of server 1.
				l.servers[0].polls, l.servers[2].rate, l.servers[2].polls = 0.15, 40, 0.2
				l.run(90)
				if l.wantFailedBelow(0, 0.03); l.State("2") != (State{}) {
					t.Errorf("got %+v for the destination, want it healthy", l.State("2"))
				}
			})
		})
	}
}
