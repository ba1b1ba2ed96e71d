package await

import (
	"context"
	"errors"
	"sync"
	"testing"
)

func TestWaitingForGroup(t *testing.T) {
	var group sync.WaitGroup
	release := make(chan struct{})
	group.Go(func() { <-release })
	idle := Idle(&group)
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	if err := Done(canceled, idle); !errors.Is(err, context.Canceled) || Closed(idle) {
		t.Errorf("while running: got %v and closed %t, want canceled and false", err, Closed(idle))
	}
	close(release)
	if err := Done(t.Context(), idle); err != nil || !Closed(idle) {
		t.Errorf("after finishing: got %v and closed %t, want nil and true", err, Closed(idle))
	}
}

func TestSignalDoesNotBlock(t *testing.T) {
	ch := make(chan struct{}, 1)
	Signal(ch)
	Signal(ch)
	if len(ch) != 1 {
		t.Errorf("got %d pending signals, want 1", len(ch))
	}
}
