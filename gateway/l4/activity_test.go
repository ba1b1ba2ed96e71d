package l4_test

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"meridian/gateway/backend"
	"meridian/gateway/disposition"
	"meridian/gateway/l4"
)

// inTurn returns the first of some decisions, from which Again leads to the others.
func inTurn(facts ...disposition.Facts) l4.Decision {
	return l4.Decision{
		Decision: disposition.Decide(facts[0], nil), Nodes: []string{"lost"}, Refusal: "no_active_location",
		Again: func() (l4.Decision, bool) {
			if len(facts) == 1 {
				return l4.Decision{}, false
			}
			return inTurn(facts[1:]...), true
		},
	}
}

func TestConnectionWaitsForTheActiveLocation(t *testing.T) {
	const switching = disposition.Inactive | disposition.Switching
	const standby = disposition.Inactive | disposition.ActiveElsewhere
	w := start(t, map[string]string{"echo": echo(t)}, func(o *l4.Options) {
		o.Route = func(listener, _ string, _ netip.Addr) l4.Decision {
			if listener == "never" {
				return inTurn(switching, switching)
			}
			return inTurn(disposition.Active, switching, standby, disposition.Active)
		}
		o.Relay = func(context.Context, string, string, backend.Client, string) (net.Conn, error) {
			return nil, errors.New("connection refused")
		}
		var tried atomic.Bool
		dial := o.Dial
		o.Dial = func(ctx context.Context, target string, client backend.Client) (*backend.Conn, error) {
			if !tried.Swap(true) {
				return nil, l4.ErrInactive
			}
			return dial(ctx, target, client)
		}
	}, l4.Listener{Name: "later", Target: "echo"}, l4.Listener{Name: "never", Target: "echo"})
	wantRefused(w, "never")
	if got := w.last(); got.Reason != "no_active_location" {
		t.Errorf("got %+v, want the reason no_active_location", got)
	}
	hold(w, "later")
}

func TestFenceStopsAnOpenConnection(t *testing.T) {
	var replaced atomic.Bool
	fence := func() error {
		if replaced.Load() {
			return l4.ErrInactive
		}
		return nil
	}
	w := start(t, map[string]string{"echo": echo(t)}, func(o *l4.Options) {
		dial := o.Dial
		o.Dial = func(ctx context.Context, target string, client backend.Client) (*backend.Conn, error) {
			c, err := dial(ctx, target, client)
			if err == nil {
				c.Fence = fence
			}
			return c, err
		}
	}, l4.Listener{Name: "db", Target: "echo"})
	c := hold(w, "db")
	replaced.Store(true)
	_, _ = c.Write([]byte("INSERT"))
	if n, err := c.Read(make([]byte, 1)); err == nil {
		t.Errorf("got %d bytes from the backend, want a reset", n)
	}
}

func TestUnwantedConnectionIsClosed(t *testing.T) {
	var unwanted atomic.Bool
	w := start(t, map[string]string{"echo": echo(t)}, func(o *l4.Options) {
		dial := o.Dial
		o.Dial = func(ctx context.Context, target string, client backend.Client) (*backend.Conn, error) {
			c, err := dial(ctx, target, client)
			if err == nil {
				c.Unwanted = unwanted.Load
			}
			return c, err
		}
	}, l4.Listener{Name: "db", Target: "echo"})
	c := hold(w, "db")
	unwanted.Store(true)
	_ = c.SetDeadline(time.Now().Add(20 * time.Second))
	if _, err := c.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("got %v, want the end of the connection", err)
	}
}
