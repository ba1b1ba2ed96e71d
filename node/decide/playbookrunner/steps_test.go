package playbookrunner

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/internal/drill"
	"meridian/internal/playbook"
	"meridian/internal/testing/clocktest"
	"meridian/node/nodetest"
	"meridian/node/state/publisher"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// fakeElections has one active location for all services, and counts the switchovers.
type fakeElections struct {
	active      routing.LocationName
	switchovers int
}

func (e *fakeElections) Switchover(context.Context, string, string, bool, api.ChangeOptions) (api.Change, error) {
	e.switchovers++
	return api.Change{Reached: true}, nil
}

func (e *fakeElections) IsActive(_ routing.ProfileName, at routing.LocationName) bool {
	return at == e.active
}

// newExecution returns a drill of some steps on the services of nodetest.SingleActive, at its first step.
func newExecution(t *testing.T, steps ...playbook.Step) *execution {
	f := nodetest.New(t)
	p := &Runner{store: newStore(f.Records), opts: Options{
		Node: nodetest.Name, Records: f.Records, Members: f.Members, Group: f.Group, Logger: f.Logger, Record: f.Record,
		Snapshots: f.Publisher(t, nodetest.SingleActive, publisher.Hooks{}),
		Elections: &fakeElections{active: "westus2"},
		Secret:    func(string) (string, bool) { return "", false },
	}}
	b := playbook.Playbook{Name: "leave", From: "westus2", To: "westeurope", Steps: steps, SingleActive: []routing.ProfileName{"db"}}
	h := record{Number: 1, Run: "run", Header: &header{Spec: drill.Spec{ID: "run"}, Playbook: b}}
	e := playbook.Entry{Turn: 1, Status: playbook.Running, Node: nodetest.Name, Began: time.Now()}
	if _, err := p.store.log(1, "run", e, api.Change{}, h); err != nil {
		t.Fatal(err)
	}
	return &execution{Runner: p, run: p.store.find("run"), id: "run", entry: e, turn: 1}
}

func stepOf(kind playbook.Kind, service routing.ProfileName) playbook.Step {
	return playbook.Step{Kind: kind, Services: []routing.ProfileName{service}}
}

func TestPause(t *testing.T) {
	pause, move := stepOf(playbook.Pause, "db"), stepOf(playbook.Move, "db")
	call := playbook.Step{Kind: playbook.Call, URL: "http://hook.test/promote"}
	for name, tt := range map[string]struct {
		steps       []playbook.Step
		active      routing.LocationName
		realLoss    bool
		want        string
		switchovers int
	}{
		"the webhook is down":    {steps: []playbook.Step{pause, call, move}, want: "failed: nothing was paused, because step 2"},
		"a real loss":            {steps: []playbook.Step{pause, call, move}, realLoss: true, want: "done: ", switchovers: 1},
		"a call after the pause": {steps: []playbook.Step{pause, move, call}, want: "done: ", switchovers: 1},
		"nothing to drain":       {steps: []playbook.Step{pause, move}, active: "westeurope", want: "done: db had already moved"},
	} {
		x, elections := newExecution(t, tt.steps...), &fakeElections{active: tt.active}
		x.run.RealLoss, x.opts.Elections = tt.realLoss, elections
		x.opts.Transport = &http.Transport{
			Proxy:       http.ProxyURL(nil),
			DialContext: func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("refused") },
		}
		status := "done: "
		result, err := x.perform(t.Context(), &tt.steps[0])
		if err != nil {
			status, result = "failed: ", err.Error()
		}
		if !strings.HasPrefix(status+result, tt.want) || elections.switchovers != tt.switchovers {
			t.Errorf("%s: got %q after %d switchovers, want %q after %d", name, status+result, elections.switchovers, tt.want, tt.switchovers)
		}
	}
}

func TestMoveNeedsTheReachableNodes(t *testing.T) {
	for _, reachable := range []bool{true, false} {
		clocktest.Bubble(t, func(t *testing.T) {
			x, overrides := newExecution(t, stepOf(playbook.Move, "blog")), 0
			x.opts.Override = func(context.Context, []intent.Command, api.ChangeOptions) (api.Change, error) {
				overrides++
				return api.Change{Missing: []api.Missing{{Name: "eu-1", Reachable: reachable}}}, nil
			}
			_, err := x.perform(t.Context(), &x.run.Steps[0])
			if errors.Is(err, errNotApplied) != reachable || overrides != 1 {
				t.Errorf("missing node is reachable %t: got %v after %d overrides, want one override", reachable, err, overrides)
			}
		})
	}
}

// A step that is continued finds its override in force on this node, which says nothing about the others.
func TestContinuedMoveIsConfirmedAgain(t *testing.T) {
	x := newExecution(t, stepOf(playbook.Move, "blog"))
	key := intent.Key{Object: snapshot.ObjectOf("blog", "westus2"), Property: intent.DisableLocation}
	own := intent.Held{Key: key, Text: snapshot.True, Detail: []byte(x.detail())}
	operators, timed := intent.Held{Key: key, Text: snapshot.True}, intent.Held{Key: key, Text: snapshot.True, For: time.Hour}
	timed.Layer = intent.Timed
	cleared := intent.Held{Key: key, Clear: true}
	for name, tt := range map[string]struct {
		held          []intent.Held
		disable, want bool
	}{
		"moved":                     {[]intent.Held{own}, true, true},
		"returned":                  {[]intent.Held{cleared}, false, true},
		"never moved":               {nil, false, false},
		"moved by an operator":      {[]intent.Held{operators}, true, false},
		"kept away by an operator":  {[]intent.Held{operators}, false, false},
		"kept away for a time only": {[]intent.Held{cleared, timed}, false, false},
	} {
		c, needed := x.command(nodetest.Live(t, nodetest.SingleActive, tt.held...), "blog", tt.disable)
		if needed != tt.want || !c.Repeat {
			t.Errorf("%s: got %+v and needed %t, want a repeated command and %t", name, c, needed, tt.want)
		}
	}
}

func TestFailedCallsThatMayStillBeRunning(t *testing.T) {
	for status, want := range map[int]bool{
		http.StatusOK: true, http.StatusGatewayTimeout: true, http.StatusInternalServerError: false,
	} {
		webhook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Length", "100") // the body is incomplete
			w.WriteHeader(status)
		}))
		t.Cleanup(webhook.Close)
		call := playbook.Step{Kind: playbook.Call, URL: webhook.URL, Timeout: time.Minute}
		x := newExecution(t, call)
		x.opts.Transport = webhook.Client().Transport
		if x.attempt(t.Context()); x.entry.Status != playbook.Failed || x.entry.Open != want {
			t.Errorf("status %d: got %+v, want a failure with Open %t", status, x.entry, want)
		}
	}
}

// The advice after an abort would otherwise send writes back to a database that the webhook is replacing.
func TestAbortWarnsOfAnOpenCall(t *testing.T) {
	x := newExecution(t, stepOf(playbook.Pause, "db"), playbook.Step{Kind: playbook.Call}, stepOf(playbook.Move, "db"))
	x.run.Log = append(x.run.Log,
		playbook.Entry{Turn: 1, Step: 1, Status: playbook.Failed, Open: true},
		playbook.Entry{Turn: 2, Step: 1, Status: playbook.Aborted})
	v := x.view(x.run)
	v.Paused = []string{"db"}
	if _, next := x.describe(x.run, v); !strings.HasPrefix(next, "First make sure that the webhook of step 2 has ended") {
		t.Errorf("got %q, want a warning before the commands", next)
	}
}
