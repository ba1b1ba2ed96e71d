package backend_test

import (
	"context"
	"net/http"
	"net/netip"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"meridian/gateway/backend"
	"meridian/gateway/record"
	"meridian/internal/testing/clocktest"
	"meridian/routing/outlier"
)

type responder = func(*http.Request) (*http.Response, error)

// steeredPool has the members a and b, and the standby c.
type steeredPool struct {
	*backend.Backends
	config   backend.Config
	observe  bool
	broken   atomic.Bool
	location outlier.Meter
}

func newSteeredPool(t *testing.T, a, b responder) *steeredPool {
	p := &steeredPool{}
	whileBroken := func(fault responder) responder {
		return func(r *http.Request) (*http.Response, error) {
			if p.broken.Load() {
				return fault(r)
			}
			return answer(200), nil
		}
	}
	p.Backends = start(t, backend.Options{Transport: byHost(map[string]responder{"192.0.2.1": whileBroken(a), "192.0.2.2": whileBroken(b)})})
	p.config.Pools = []backend.Pool{pool("p", "a", "b", "c")}
	p.config.Pools[0].Members[2].Priority = 2
	for i, name := range []string{"a", "b", "c"} {
		p.config.Backends = append(p.config.Backends, single(t, name, "http://192.0.2."+strconv.Itoa(i+1), nil))
	}
	p.run(t, 15)
	p.broken.Store(true)
	return p
}

// run applies the plan again and sends 50 requests a second. It returns the shares of them that
// were bad for their clients, and that counted against the location.
func (p *steeredPool) run(t *testing.T, seconds int) (bad, blamed float64) {
	target, total := find(t, build(t, p.Backends, p.config), "p"), 50*seconds
	var clients sync.WaitGroup
	var failed atomic.Int64
	take := func() {
		for _, c := range p.location.Take(time.Now(), 150*time.Millisecond).Clients {
			blamed += c.Bad
		}
	}
	for i := range total {
		clients.Go(func() {
			if !p.request(t, target, i%50) {
				failed.Add(1)
			}
		})
		if time.Sleep(20 * time.Millisecond); i%50 == 25 {
			take()
		}
	}
	clients.Wait()
	take()
	return float64(failed.Load()) / float64(total), blamed / float64(total)
}

func (p *steeredPool) request(t *testing.T, target *backend.Target, client int) (ok bool) {
	s := record.Steering{Apply: !p.observe, Client: netip.AddrFrom4([4]byte{198, 51, 100, byte(client)}), Location: &outlier.Request{}}
	ctx, cancel := context.WithTimeout(record.With(t.Context(), &record.Record{Steering: s}), 2*time.Second)
	defer cancel()
	r, began, result := get(t, "/").WithContext(ctx), time.Now(), outlier.Succeeded
	r.Header.Set("Tenant", strconv.Itoa(client))
	p.location.Begin(s.Location, s.Client, began, true)
	if code, _ := send(target, r, &backend.Call{}); code != 200 {
		result = outlier.Failed
	}
	s.Location.End(result, time.Now())
	return result == outlier.Succeeded && time.Since(began) == 0
}

func TestOutliers(t *testing.T) {
	var turn atomic.Int64
	for name, fault := range map[string]responder{
		"errors": status(500),
		"some errors": func(*http.Request) (*http.Response, error) {
			return answer([]int{500, 200, 200}[turn.Add(1)%3]), nil
		},
		"hang": func(r *http.Request) (*http.Response, error) {
			<-r.Context().Done()
			return nil, r.Context().Err()
		},
		"slow": func(*http.Request) (*http.Response, error) {
			time.Sleep(400 * time.Millisecond)
			return answer(200), nil
		},
	} {
		t.Run(name+" at one member", func(t *testing.T) {
			clocktest.Bubble(t, func(t *testing.T) {
				p := newSteeredPool(t, fault, status(200))
				if _, blamed := p.run(t, 20); blamed > 0 {
					t.Errorf("%.2f of the requests counted against the location", blamed)
				}
				limit := 0.03
				if name == "slow" { // it gets a large share for a while, in case its cache is cold
					limit = 0.25
				}
				if bad, blamed := p.run(t, 60); bad > limit || blamed > 0 {
					t.Errorf("%.2f of the requests were bad, and %.2f counted against the location", bad, blamed)
				}
				p.broken.Store(false)
				if p.run(t, 90); len(p.Live().Outliers()) > 0 {
					t.Errorf("after the recovery: %v", p.Live().Outliers())
				}
				s := p.Live().Status(time.Now())[0]
				if s.Recent.Errors+s.Recent.Abandoned > 0 || (s.Total.Abandoned > 0) != (name == "hang") || name == "errors" && s.Total.Errors == 0 {
					t.Errorf("got the counts %+v and %+v", s.Recent, s.Total)
				}
			})
		})
		t.Run(name+" at all members", func(t *testing.T) {
			clocktest.Bubble(t, func(t *testing.T) {
				p := newSteeredPool(t, fault, fault)
				if bad, blamed := p.run(t, 1); blamed < 0.75*bad {
					t.Errorf("%.2f of the requests were bad, but only %.2f counted against the location", bad, blamed)
				}
				if p.run(t, 20); len(p.Live().Outliers()) > 0 || p.Live().Status(time.Now())[2].Total.Attempts > 0 {
					t.Errorf("requests were moved: %v", p.Live().Outliers())
				}
			})
		})
	}
}

func TestOutlierIsNotAvoided(t *testing.T) {
	for _, why := range []string{"observe", "frozen", "sibling disabled"} {
		clocktest.Bubble(t, func(t *testing.T) {
			p := newSteeredPool(t, status(500), status(200))
			p.observe = why == "observe"
			p.SetFrozen(why == "frozen")
			p.run(t, 12)
			p.SetOverrides(map[string]backend.Override{"b": {Disabled: why == "sibling disabled"}})
			if bad, blamed := p.run(t, 5); bad < 0.5 || blamed != bad || (len(p.Live().Outliers()) > 0) != p.observe {
				t.Errorf("%s: %.2f bad, %.2f counted against the location, outliers %v", why, bad, blamed, p.Live().Outliers())
			}
		})
	}
}

func TestOutlierIsUndone(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		var poisoned sync.Map // the tenants of a, whose requests fail everywhere
		p := newSteeredPool(t, func(r *http.Request) (*http.Response, error) {
			poisoned.Store(r.Header.Get("Tenant"), true)
			return answer(500), nil
		}, func(r *http.Request) (*http.Response, error) {
			if _, bad := poisoned.Load(r.Header.Get("Tenant")); bad {
				return answer(500), nil
			}
			return answer(200), nil
		})
		p.config.Pools[0].Balance, p.config.Pools[0].HashHeader = backend.Hash, "Tenant"
		p.run(t, 20)
		if got := p.Live().Outliers(); len(got) != 1 || got[0].Phase != outlier.Undone {
			t.Errorf("got %v, want an undone move", got)
		}
	})
}
