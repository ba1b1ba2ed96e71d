package gateway

import "testing"

// Released nodes send these parameters, and the tests of relayed logins check that this build sends what it parses.
func TestRelayedConnFormat(t *testing.T) {
	if got, want := parseRelayedConn("from=a&conn=1f&pinned=1"), (relayedConn{number: 31, pinned: true}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
