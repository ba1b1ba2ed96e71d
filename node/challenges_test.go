package node

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/internal/network/dnswire"
)

// textsAt asks a node's DNS server for the TXT records at a name; nil: there are
// none.
func textsAt(t *testing.T, n *Node, name string) []string {
	t.Helper()
	r := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, n.DNSAddrs()[0].String())
	}}
	out, err := r.LookupTXT(t.Context(), name)
	if missing := (&net.DNSError{}); err != nil && (!errors.As(err, &missing) || !missing.IsNotFound) {
		t.Errorf("TXT %s at %s: %v", name, n.Config.Name, err)
	}
	slices.Sort(out)
	return out
}

// TestChallenges: two texts at one name are answered by all nodes as soon as Set
// returns, also after a restart, until they are deleted or their lives are over.
func TestChallenges(t *testing.T) {
	t.Parallel()
	c := startRegions(t, threePlaces, threeRegions()[:2])
	c.inReach(t)
	us, eu := c.list[0], c.list[1]
	const name = dnswire.Name("_acme-challenge.www.gtm.test.")
	for _, text := range []string{"one", "two"} {
		if err := us.Node.challenges.Set(t.Context(), name, text, time.Now().Add(time.Hour)); err != nil {
			t.Fatal(err)
		}
	}
	for _, r := range c.list {
		if got := textsAt(t, r.Node, string(name)); !slices.Equal(got, []string{"one", "two"}) {
			t.Errorf("%s: got %q, want both texts", r.name, got)
		}
	}
	c.down(t, eu)
	if err := us.Node.challenges.Delete(t.Context(), name, "one"); err != nil {
		t.Errorf("with a node that is down: got %v, want it not waited for", err)
	}
	c.up(t, eu)
	wait(t, "the text being gone at the node that was down", func() bool { return slices.Equal(textsAt(t, eu.Node, string(name)), []string{"two"}) })
	if err := eu.Node.challenges.Delete(t.Context(), name, "two"); err != nil {
		t.Fatal(err)
	}
	for _, r := range c.list {
		if got := textsAt(t, r.Node, string(name)); got != nil {
			t.Errorf("%s: got %q, want none", r.name, got)
		}
	}
	if err := eu.Node.challenges.Set(t.Context(), name, "short", time.Now().Add(1100*time.Millisecond)); err != nil {
		t.Fatal(err)
	}
	for _, r := range c.list {
		wait(t, "the end of a life", func() bool { return textsAt(t, r.Node, string(name)) == nil })
	}
}

// TestChallengesAlone: a node without a cluster does the same, and says what it
// refuses.
func TestChallengesAlone(t *testing.T) {
	t.Parallel()
	w := newWorld(t, plain("192.0.2.1"))
	n := w.start(t, nil)
	const name = dnswire.Name("_acme-challenge.gtm.test.")
	for _, c := range []struct {
		name dnswire.Name
		text string
		life time.Duration
		kind api.Kind
		says string
	}{
		{"other.example.", "x", time.Hour, api.Conflict, "in a zone"},
		{name, strings.Repeat("x", 1025), time.Hour, api.Invalid, "1024"},
		{name, "a\nb", time.Hour, api.Invalid, "control"},
		{name, "x", 8 * 24 * time.Hour, api.Invalid, "168h"},
		{name, "x", 0, api.Invalid, "1s"},
	} {
		refused(t, c.says, n.challenges.Set(t.Context(), c.name, c.text, time.Now().Add(c.life)), c.kind, c.says)
	}
	for i := range 20 {
		if err := n.challenges.Set(t.Context(), name, strings.Repeat("x", 1+i), time.Now().Add(time.Hour)); err != nil {
			t.Fatal(err)
		}
	}
	refused(t, "one more", n.challenges.Set(t.Context(), name, "more", time.Now().Add(time.Hour)), api.Conflict, "the limit is 20 per name")
	if err := n.challenges.Set(t.Context(), name, "x", time.Now().Add(2*time.Hour)); err != nil {
		t.Errorf("one of them again: %v", err)
	}
	if got := textsAt(t, n, string(name)); len(got) != 20 {
		t.Errorf("got %q, want 20", got)
	}
}

// TestRecords: records as the admin API has them, and names that a token may not
// set.
func TestRecords(t *testing.T) {
	t.Parallel()
	w := newWorld(t, plain("192.0.2.1"))
	n := w.start(t, nil)
	terms := asked()
	terms.Names = "_acme-challenge.* www.gtm.test"
	for _, name := range []string{"_acme-challenge.gtm.test", "a.WWW.gtm.test."} {
		must[api.Change](t)(n.challenges.SetRecord(t.Context(), name, api.RecordOrder{Text: "x", For: "2h", TTL: new(7)}, terms))
	}
	_, err := n.challenges.SetRecord(t.Context(), "gtm.test", api.RecordOrder{Text: "x"}, terms)
	refused(t, "another name", err, api.NotPermitted, "may change only")
	_, err = n.challenges.DeleteRecord(t.Context(), "gtm.test", "", terms)
	refused(t, "deleting another name", err, api.NotPermitted, "may change only")
	got := must[[]api.TextRecord](t)(n.challenges.Records(t.Context()))
	if len(got) != 2 || got[0].Name != "_acme-challenge.gtm.test" || got[1].Name != "a.www.gtm.test" || got[0].TTL != 7 || got[0].By != "alice" ||
		time.Until(got[0].Expires) < time.Hour {
		t.Errorf("got %+v, want both records", got)
	}
	must[api.Change](t)(n.challenges.DeleteRecord(t.Context(), "a.www.gtm.test", "", asked()))
	_, err = n.challenges.DeleteRecord(t.Context(), "a.www.gtm.test", "", asked())
	refused(t, "deleted again", err, api.NotFound, "there is no temporary TXT record")
}
