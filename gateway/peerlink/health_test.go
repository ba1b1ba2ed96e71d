package peerlink

import (
	"fmt"
	"testing"
	"time"
)

// TestEjection walks through the states of a peerHealth.
func TestEjection(t *testing.T) {
	now := time.Now()
	m := &peerHealth{}
	try := func(at time.Duration, want bool) {
		t.Helper()
		if _, ok := m.admit(now.Add(at)); ok != want {
			t.Fatalf("at %s: admitted %v, want %v", at, ok, want)
		}
	}
	m.failed(now)
	m.failed(now)
	m.connected()
	m.failed(now)
	m.failed(now)
	try(0, true) // three failures, not in a row
	m.failed(now)
	try(0, false)
	try(EjectFor-1, false)
	try(EjectFor, true)              // the probe
	try(EjectFor, false)             // one at a time
	m.release(false)                 // its client went away
	try(EjectFor, true)              // the next one
	m.failed(now.Add(EjectFor))      // fails
	try(2*EjectFor-1, false)         // out again, no longer than before
	try(2*EjectFor, true)            // a probe that never ends
	try(2*EjectFor+probeLease, true) // is replaced
	m.connected()
	try(2*EjectFor+probeLease, true)
	try(2*EjectFor+probeLease, true)
}

// TestMembersAreBounded checks that the peer table stays bounded as nodes come and go.
func TestMembersAreBounded(t *testing.T) {
	s := New(Options{})
	for i := range 3 * maxPeers {
		s.get(fmt.Sprint(i))
	}
	if len(s.m) > maxPeers {
		t.Errorf("got %d members, at most %d are kept", len(s.m), maxPeers)
	}
}
