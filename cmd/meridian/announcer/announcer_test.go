package announcer

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/admin/client"
)

// fakeBIRD has the protocols meridian_a, meridian_b and other.
type fakeBIRD struct {
	mu     sync.Mutex
	states map[string]string
}

func startBIRD(t *testing.T) (b *fakeBIRD, socket string) {
	socket = filepath.Join(t.TempDir(), "s")
	listener, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	b = &fakeBIRD{}
	var serving sync.WaitGroup
	t.Cleanup(func() { listener.Close(); serving.Wait() })
	serving.Go(func() {
		for c, err := listener.Accept(); err == nil; c, err = listener.Accept() {
			fmt.Fprint(c, "0001 BIRD 2.0.12 ready.\n")
			for lines := bufio.NewScanner(c); lines.Scan(); {
				fmt.Fprint(c, b.reply(lines.Text()))
			}
			c.Close()
		}
	})
	return b, socket
}

func (b *fakeBIRD) reply(command string) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if verb, name, _ := strings.Cut(command, " "); verb != "show" {
		b.states[name] = map[string]string{"enable": "up", "disable": "down"}[verb]
		return fmt.Sprintf("0011-%s: %sd\n0000 \n", name, verb)
	}
	const table = "2002-Name Proto Table State Since Info\n1002-meridian_a Static master4 %s 07:00\n" +
		" meridian_b Static master6 %s 07:00\n other Static master4 %s 07:00\n meridian_up BGP --- up 07:00\n0000 \n"
	return fmt.Sprintf(table, b.states["meridian_a"], b.states["meridian_b"], b.states["other"])
}

// swap replaces the states, and describes the previous ones.
func (b *fakeBIRD) swap(states map[string]string) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	before := fmt.Sprint(b.states)
	b.states = states
	return before
}

func TestRound(t *testing.T) {
	const none, onlyA = "map[meridian_a:down meridian_b:down other:up]", "map[meridian_a:up meridian_b:down other:up]"
	const unchanged = "map[meridian_a:down meridian_b:up other:up]"
	for _, tt := range []struct {
		name      string
		route     api.BGPRoute
		err       error
		silentFor time.Duration
		want      string
		wantError string
	}{
		{name: "announce", route: api.BGPRoute{Name: "meridian_a", Announce: true}, want: onlyA},
		{name: "withdraw", route: api.BGPRoute{Name: "meridian_b"}, want: none},
		{name: "unknown", route: api.BGPRoute{Name: "meridian_c"}, want: none, wantError: "no static protocol meridian_c"},
		{name: "node gone", err: &client.ConnectError{}, want: none, wantError: "asking the node"},
		{name: "node busy", err: errors.New("busy"), want: unchanged, wantError: "busy"},
		{name: "node stays busy", err: errors.New("busy"), silentFor: patience, want: none, wantError: "busy"},
	} {
		bird, socket := startBIRD(t)
		routes := func(_ context.Context, speaker api.BGPSpeaker) (api.BGPRoutes, error) {
			if got := fmt.Sprint(speaker.Routes); got != "map[meridian_a:false meridian_b:true]" {
				t.Errorf("%s: the node was told %s", tt.name, got)
			}
			return api.BGPRoutes{Routes: []api.BGPRoute{tt.route}}, tt.err
		}
		a := newAnnouncer(Options{Routes: routes, Socket: socket, Logger: slog.New(slog.DiscardHandler)})
		for range 2 { // BIRD loses its state in between
			a.responded = time.Now().Add(-tt.silentFor)
			bird.swap(map[string]string{"meridian_a": "down", "meridian_b": "up", "other": "up"})
			err := a.round(t.Context())
			wrongError := (err == nil) != (tt.wantError == "") || !strings.Contains(fmt.Sprint(err), tt.wantError)
			if got := bird.swap(nil); got != tt.want || wrongError {
				t.Errorf("%s: got %s and error %v, want %s and %q", tt.name, got, err, tt.want, tt.wantError)
			}
		}
	}
}

func TestHoldDown(t *testing.T) {
	var (
		h       holdDown
		now     = time.Now()
		fault   = api.BGPRoute{}
		planned = api.BGPRoute{Planned: true}
		covered = api.BGPRoute{Announce: true, Covered: true}
		alone   = api.BGPRoute{Announce: true}
	)
	for i, tt := range []struct {
		stable           time.Duration
		withdrawn, ready api.BGPRoute
		want             time.Duration
	}{
		{0, fault, covered, 0}, // the first start
		{0, planned, covered, 0},
		{0, fault, covered, firstHold},
		{0, fault, covered, 2 * firstHold},
		{time.Minute, fault, covered, 4 * firstHold},
		{0, planned, covered, 0},
		{0, fault, alone, 0},
		{0, fault, covered, 16 * firstHold},
		{faultMemory, fault, covered, firstHold},
	} {
		if now = now.Add(tt.stable); h.observe(now, tt.withdrawn) {
			t.Fatalf("step %d: the route was not withdrawn immediately", i)
		}
		start := now
		for !h.observe(now, tt.ready) && now.Sub(start) < time.Hour {
			now = now.Add(time.Second)
		}
		if got := now.Sub(start); got != tt.want {
			t.Errorf("step %d: got a hold of %v, want %v", i, got, tt.want)
		}
	}
}

func TestSessions(t *testing.T) {
	const routes = "meridian_4 Static master4 up 07:00\n    Table: master4\nmeridian_6 Static master6 up 07:00\n"
	session := func(state, table string) string {
		return "peer BGP --- " + state + " 07:00\n  Description: my first router\n    Table: " + table + "\n"
	}
	for _, tt := range []struct{ sessions, down string }{
		{"", "[]"},
		{session("start", "master4"), "[meridian_4 meridian_6]"},
		{session("up", "master4") + session("down", "master4"), "[]"},
		{session("up", "master4") + session("start", "master6"), "[meridian_6]"},
	} {
		if got := parseProtocols(strings.Split(tt.sessions+routes, "\n")); fmt.Sprint(got.SessionDown) != tt.down {
			t.Errorf("%q: got %v, want %s", tt.sessions, got.SessionDown, tt.down)
		}
	}
}
