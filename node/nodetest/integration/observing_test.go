package integration

import (
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/internal/network/dnswire"
	"meridian/internal/testing/longtest"
	"meridian/node/base/members"
	"meridian/node/observe/observer"
)

// TestIsolatedNode checks that a node that cannot reach most locations shows this in its answers and
// status until they return.
func TestIsolatedNode(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, strings.Replace(threePlaces, "ttl: 1}", "ttl: 60}", 1), threeRegions()[:2])
	us := c.list[0]
	if r := ask(t, us.Node, "contoso.gtm.test.", dnswire.TypeA); len(r.Answer) == 0 || r.Answer[0].TTL != 60 {
		t.Fatalf("in touch: got %+v, want an answer for 60 s", r.Answer)
	}
	c.down(t, c.list[1])
	if us.Observe.Observer.Alone(time.Now()) {
		t.Error("alone at once")
	}
	wait(t, "the other's last word being old", func() bool {
		for _, e := range us.Base.Reports.Entries() {
			if e.Record.Key != string(us.Base.Members.ID()) && e.Record.SinceRenewal() > members.ContactTime {
				return true
			}
		}
		return false
	})
	if !us.Observe.Observer.Alone(time.Now().Add(observer.AloneAfter + time.Second)) {
		t.Error("not alone after a while")
	}
	alone := func(what string, ok func() bool) { // repeats, because the node's own check resets the state until it has been isolated long enough
		t.Helper()
		wait(t, what, func() bool {
			us.State.Publisher.SetIsolated(true)
			us.State.Publisher.Flush()
			return ok()
		})
	}
	alone("status tells of being alone", func() bool {
		return problem(must[api.Status](t)(us.Node.API.Views.Status(t.Context())), "isolated") != ""
	})
	alone("an answer for at most 10 s", func() bool {
		r := ask(t, us.Node, "contoso.gtm.test.", dnswire.TypeA)
		return len(r.Answer) > 0 && r.Answer[0].TTL <= 10
	})
	us.State.Publisher.SetIsolated(false)
	us.State.Publisher.Flush()
	c.up(t, c.list[1])
	wait(t, "touch", func() bool {
		return !us.Observe.Observer.Alone(time.Now().Add(observer.AloneAfter))
	})
}
