package startup

import (
	"errors"
	"log/slog"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"meridian/internal/catalogue"
	"meridian/internal/testing/clocktest"
	"meridian/node/base/lifecycle"
	"meridian/node/base/problems"
)

var errBusy = errors.New("busy")

// newStarter returns a Starter and a channel that receives the kinds of its events.
func newStarter(t *testing.T, hadPlan bool) (*Starter, chan string) {
	log, events := slog.New(slog.DiscardHandler), make(chan string, 100)
	group := lifecycle.New(log)
	t.Cleanup(group.Cancel)
	return New(Options{
		HadPlan: hadPlan, Group: group, Logger: log, Problems: &problems.List{},
		Event: func(kind, _, _ string, _ ...any) { events <- kind },
	}), events
}

func TestFailureIsFatalOnFirstStart(t *testing.T) {
	s, events := newStarter(t, false)
	if err := s.Start(Component{Subject: "a", Start: func() error { return errBusy }}); !errors.Is(err, errBusy) {
		t.Errorf("Start: got %v, want %v", err, errBusy)
	}
	if err := s.ContinueWithout("b", "b is off", errBusy); !errors.Is(err, errBusy) {
		t.Errorf("ContinueWithout: got %v, want %v", err, errBusy)
	}
	if all := s.o.Problems.All(); len(all)+len(events) > 0 {
		t.Errorf("got %d events and problems %+v, want none", len(events), all)
	}
}

func TestContinueWithoutReportsTheFailure(t *testing.T) {
	s, _ := newStarter(t, true)
	err := s.ContinueWithout("audit", "nothing is logged", errBusy)
	if all := s.o.Problems.All(); err != nil || len(all) != 1 || all[0].Text != "nothing is logged: busy; restart the node after fixing this" {
		t.Errorf("got %v and problems %+v, want no error and one problem", err, all)
	}
}

// fakeListener accepts nil connections immediately.
type fakeListener struct{ net.Listener }

func (fakeListener) Accept() (net.Conn, error) { return nil, nil }

func TestListenRetriesUntilTheAddressIsFree(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		s, events := newStarter(t, true)
		var attempts atomic.Int32
		l, err := s.Listen("192.0.2.1:80", func() (net.Listener, error) {
			if attempts.Add(1) <= 3 {
				return nil, errBusy
			}
			return fakeListener{}, nil
		})
		if all := s.o.Problems.All(); err != nil || len(all) != 1 || all[0].Code != catalogue.ListenerMissing {
			t.Fatalf("got %v and problems %+v, want no error and %s", err, all, catalogue.ListenerMissing)
		}
		start := time.Now()
		if _, err := l.Accept(); err != nil || time.Since(start) != 3*retryInterval {
			t.Errorf("Accept: got %v after %v, want success after three retries", err, time.Since(start))
		}
		synctest.Wait()
		if all := s.o.Problems.All(); len(all) > 0 {
			t.Errorf("got problems %+v, want none", all)
		}
		if got, want := []string{<-events, <-events}, []string{catalogue.ListenerMissing, "part_found"}; !slices.Equal(got, want) {
			t.Errorf("events: got %q, want %q; an unchanged error is reported once", got, want)
		}
	})
}

func TestClosedLateListenerIsNeverBound(t *testing.T) {
	l := NewLateListener("192.0.2.1:80")
	l.Close()
	if err := l.Bind(func() (net.Listener, error) { return fakeListener{}, nil }); err != nil {
		t.Fatal(err)
	}
	if _, err := l.Accept(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("got %v, want %v", err, net.ErrClosed)
	}
}
