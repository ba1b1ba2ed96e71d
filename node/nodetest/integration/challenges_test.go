package integration

import (
	"context"
	"errors"
	"net"
	"slices"
	"testing"
	"time"

	"meridian/internal/network/dnswire"
	"meridian/internal/testing/longtest"
	"meridian/node"
)

// textsAt queries a node for the TXT records of a name, and returns nil if there are none.
func textsAt(t *testing.T, n *node.Node, name string) []string {
	t.Helper()
	r := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, n.DNSAddrs()[0].String())
	}}
	out, err := r.LookupTXT(t.Context(), name)
	if missing := (&net.DNSError{}); err != nil && (!errors.As(err, &missing) || !missing.IsNotFound) {
		t.Errorf("TXT %s at %s: %v", name, n.Base.Config.Name, err)
	}
	slices.Sort(out)
	return out
}

// TestChallenges checks that all nodes serve two TXT records of one name from the time that Set
// returns until they are deleted or expire, also across a restart.
func TestChallenges(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, threePlaces, threeRegions()[:2])
	c.awaitReachable(t)
	us, eu := c.list[0], c.list[1]
	const name = dnswire.Name("_acme-challenge.www.gtm.test.")
	for _, text := range []string{"one", "two"} {
		if err := us.Node.Declare.Challenges.Set(t.Context(), name, text, time.Now().Add(time.Hour)); err != nil {
			t.Fatal(err)
		}
	}
	for _, r := range c.list {
		if got := textsAt(t, r.Node, string(name)); !slices.Equal(got, []string{"one", "two"}) {
			t.Errorf("%s: got %q, want both texts", r.name, got)
		}
	}
	c.down(t, eu)
	if err := us.Node.Declare.Challenges.Delete(t.Context(), name, "one"); err != nil {
		t.Errorf("with a node that is down: got %v, want it not waited for", err)
	}
	c.up(t, eu)
	wait(t, "the text being gone at the node that was down", func() bool { return slices.Equal(textsAt(t, eu.Node, string(name)), []string{"two"}) })
	if err := eu.Node.Declare.Challenges.Delete(t.Context(), name, "two"); err != nil {
		t.Fatal(err)
	}
	for _, r := range c.list {
		if got := textsAt(t, r.Node, string(name)); got != nil {
			t.Errorf("%s: got %q, want none", r.name, got)
		}
	}
	if err := eu.Node.Declare.Challenges.Set(t.Context(), name, "short", time.Now().Add(1100*time.Millisecond)); err != nil {
		t.Fatal(err)
	}
	for _, r := range c.list {
		wait(t, "the end of a life", func() bool { return textsAt(t, r.Node, string(name)) == nil })
	}
}
