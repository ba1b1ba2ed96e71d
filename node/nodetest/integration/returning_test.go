package integration

import (
	"strings"
	"testing"

	"meridian/internal/testing/longtest"
)

// locationOf maps the gateway addresses of threePlaces to their locations.
func locationOf(address string) string {
	return map[string]string{"192.0.2.10": "westus2", "192.0.2.20": "westeurope", "192.0.2.30": "japaneast"}[address]
}

// TestReturningNodeIsCurrent: the first answer of a restarted node reflects the
// override and the plan that it missed. Without other nodes it starts anyway.
func TestReturningNodeIsCurrent(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, threePlaces, threeRegions())
	c.awaitReachable(t)
	us, eu := c.list[0], c.list[1]
	stale := eu.contoso(t)
	c.down(t, eu)
	us.mustSetDisabled(t, locationOf(stale), true)
	us.files.write(t, "service.yaml", threePlaces+"records: added 60 A 192.0.2.99\n")
	wait(t, "the second plan", func() bool { return us.seq() == 2 })

	c.up(t, eu)
	if got, want := eu.contoso(t), us.contoso(t); got != want || got == stale {
		t.Errorf("first answer: got %s, want %s", got, want)
	}
	if got := addrs(t, eu.Node, "added.gtm.test."); got != "192.0.2.99" {
		t.Errorf("record of the missed plan: got %s, want 192.0.2.99", got)
	}

	want := eu.contoso(t)
	c.down(t, c.list...)
	c.up(t, eu)
	if got := eu.contoso(t); got != want {
		t.Errorf("started alone: got %s, want %s", got, want)
	}
}

// TestRebuiltNodeIsCurrent: a node with a service document and an empty data
// directory knows no other node yet, and still does not answer from its file alone.
func TestRebuiltNodeIsCurrent(t *testing.T) {
	t.Parallel()
	c := startRegions(t, threePlaces, threeRegions()[:1])
	us := c.list[0]
	stale := us.contoso(t)
	us.mustSetDisabled(t, locationOf(stale), true)

	eu := threeRegions()[1]
	eu.files, eu.backend, eu.lines = newNodeDir(t, threePlaces), us.backend, []string{"service: service.yaml"}
	eu.files.write(t, "gossip.key", c.key)
	eu.files.write(t, "secrets.key", strings.Repeat("1e", 32)+"\n")
	c.list = append(c.list, eu)
	c.up(t, eu)
	defer c.down(t, eu)
	if got, want := eu.contoso(t), us.contoso(t); got != want || got == stale {
		t.Errorf("first answer: got %s, want %s", got, want)
	}
}

// TestRepeatedDisableWins: a disable that changes nothing at its node still wins
// over an enable which that node cannot see, and the conflict is reported.
func TestRepeatedDisableWins(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, threePlaces, threeRegions()[:2])
	c.awaitReachable(t)
	us, eu := c.list[0], c.list[1]
	us.mustSetDisabled(t, "japaneast", true)

	c.down(t, us)
	eu.mustSetDisabled(t, "japaneast", false)
	c.down(t, eu)
	c.up(t, us)
	if out := us.mustSetDisabled(t, "japaneast", true); out.Noop || len(out.Missing) != 1 {
		t.Errorf("repeated disable: got %+v, want a change that is missing at one node", out)
	}
	if out := us.mustSetDisabled(t, "westeurope", false); !out.Noop || !strings.Contains(strings.Join(out.Notes, "\n"), "could not check with eu-1") {
		t.Errorf("enabling an enabled location: got %+v, want no change and a note about eu-1", out)
	}

	c.up(t, eu)
	for _, r := range c.list {
		wait(t, "the conflict at "+r.name, func() bool { return len(r.State.Publisher.Load().Outcome.Conflicts) == 1 })
		if !r.State.Publisher.Load().Assess("japaneast").OutOfService() {
			t.Errorf("%s: japaneast is enabled, want it disabled", r.name)
		}
	}
}
