package lifecycle

import (
	"errors"
	"io"
	"log/slog"
	"strconv"
	"testing"
)

func TestPhasesRunInOrderUntilAnError(t *testing.T) {
	g, got := New(slog.New(slog.DiscardHandler)), ""
	for i, p := range []Phase{Ready, Serve, Bind, Open, Bind} {
		g.OnStart(p, func() { got += strconv.Itoa(i) })
	}
	g.OnStartOrFail(Run, func() error { return io.EOF })
	if err := g.Advance(Bind); err != nil || got != "324" {
		t.Errorf("got hooks %s and %v, want 324", got, err)
	}
	if err := g.Advance(Ready); !errors.Is(err, io.EOF) || got != "3241" {
		t.Errorf("got hooks %s and %v, want 3241 and the error", got, err)
	}
	defer func() {
		if recover() == nil {
			t.Error("a hook that can never run was accepted")
		}
	}()
	g.OnStart(Run, func() {})
}

func TestOutboxKeepsEarlyValues(t *testing.T) {
	var o Outbox[string]
	o.Send("a")
	o.Send("b")
	got := ""
	o.Subscribe(func(v string) { got += v })
	if o.Send("c"); got != "abc" {
		t.Errorf("got %q, want abc", got)
	}
}
