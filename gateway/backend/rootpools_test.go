package backend

import (
	"testing"

	"meridian/internal/testing/certtest"
)

func TestBackendsShareTheirRoots(t *testing.T) {
	pools, a, b := rootPools{}, certtest.NewCA(t, "a"), certtest.NewCA(t, "b")
	first := pools.get(a.PEM())
	if first == nil || pools.get(a.PEM()) != first {
		t.Error("got two pools for the same certificates, want one")
	}
	if other := pools.get(b.PEM()); other == nil || other.Equal(first) {
		t.Error("got the same pool for different certificates, want another")
	}
	if pools.get([]byte("no certificate")) != nil {
		t.Error("got a pool for invalid text, want nil")
	}
}
