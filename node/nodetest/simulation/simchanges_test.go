package simulation

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/node"
	"meridian/node/state/snapshot"
)

// This file is the operator of a simulation. It changes the cluster through the
// interfaces behind the admin API, and records what it was told.

type simOutcome string

const (
	simUnknown      simOutcome = "unknown" // in progress, or the caller was told that it may have been applied
	simAcknowledged simOutcome = "acknowledged"
	simRefused      simOutcome = "refused" // or a dry run
)

// simChange is a plan, a promotion or an override. Its number is its index in
// simulation.changes, and is sent as its reason.
type simChange struct {
	number  int
	text    string
	at      *simRegion
	outcome simOutcome
	reply   api.Change
	isPlan  bool
	served  bool // some node has put it into service

	mayBeKnown simSet // regions that may have heard of it
	applied    simSet // regions that the reply lists as having applied it

	// Only for overrides.
	location    *simRegion
	disable     bool
	mayHaveSeen map[*simChange]bool // earlier changes that may have reached its node before it was written
	hasSeen     map[*simChange]bool // earlier changes that its node had confirmed before it
}

func (c *simChange) String() string {
	return fmt.Sprintf("change %d (%s at %s)", c.number, c.text, c.at.name)
}

func (s *simulation) newChange(at *simRegion, format string, args ...any) *simChange {
	c := &simChange{number: len(s.changes), text: fmt.Sprintf(format, args...), at: at, outcome: simUnknown, mayBeKnown: only(at)}
	s.changes = append(s.changes, c)
	s.spreadKnowledge()
	s.logf("%v", c)
	return c
}

// changeOf returns the change that a reason or a TXT record names, or nil.
func (s *simulation) changeOf(text string) *simChange {
	first, _, _ := strings.Cut(strings.Trim(text, `"`), " ")
	if n, err := strconv.Atoi(first); err == nil && n < len(s.changes) {
		return s.changes[n]
	}
	return nil
}

// submit makes a call in the background, so that faults and other calls overlap it.
func (s *simulation) submit(
	c *simChange, call func(context.Context, *node.Node, api.ChangeOptions) (api.Change, error),
) {
	p := c.at.process
	terms := api.ChangeOptions{By: "operator", Reason: strconv.Itoa(c.number), Wait: api.WaitReachable, Timeout: 10 * time.Second}
	switch s.variation() {
	case 1:
		terms.Wait = api.WaitNone
	case 2:
		terms.Reason += " " + strings.Repeat("障", 400) // within the API's 1024 characters, but more than 1024 bytes
	case 3:
		s.logf("change %d is a dry run", c.number)
		terms.DryRun, c.outcome = true, simRefused
	}
	p.calls++
	s.calls.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 40*time.Second)
		defer cancel()
		reply, err := call(ctx, p.node, terms)
		s.locked(func() {
			p.calls--
			s.replied(c, p, reply, err)
		})
	})
}

// variation draws how a call differs from the usual one. Fixed steps have none.
func (s *simulation) variation() int {
	if !s.random {
		return 0
	}
	return s.rand.IntN(15)
}

func (s *simulation) replied(c *simChange, p *simProcess, reply api.Change, err error) {
	switch {
	case c.outcome == simRefused:
	case p.ended.Load():
		s.logf("change %d gets no reply", c.number)
	case kindOf(err) == api.Timeout:
		s.logf("change %d has an unknown outcome: %v", c.number, err)
	case err != nil:
		c.outcome = simRefused
		s.logf("change %d is refused: %v", c.number, err)
		s.checkNotRefused(c)
	default:
		c.outcome, c.reply = simAcknowledged, reply
		for _, a := range reply.Applied {
			c.applied |= only(s.region(a.Name))
		}
		s.logf("change %d is acknowledged: value %q, noop %t, applied at %v, notes %q", c.number, reply.Value, reply.Noop, c.applied, reply.Notes)
	}
}

// changePlan submits a new plan, or edits the service document of a node. Some
// plans must be refused.
func (s *simulation) changePlan(r *simRegion) {
	kind := s.rand.IntN(10)
	if s.planSource == "file" && kind < 9 { // operators mostly edit the file at a node that acts as primary
		for _, other := range s.regions {
			if other.serving() && other.process.node.Declare.Plans.Role.Primary() == other.process.node.Base.Members.ID() {
				r = other
			}
		}
	}
	if s.planSource == "api" && !r.serving() {
		return
	}
	document, ifMatch := s.document(len(s.changes)), ""
	switch kind {
	case 0:
		s.logf("the next plan is invalid")
		document += "ttl: [\n"
	case 1, 2, 3: // it is refused if another plan comes first
		if r.serving() {
			ifMatch = r.process.answers.versionText()
		}
	}
	if s.planSource == "file" {
		s.editFile(r, document)
		return
	}
	s.putPlan(r, document, ifMatch)
}

// putPlan replaces the plan, even at a primary that is cut off, so that plans are superseded.
func (s *simulation) putPlan(r *simRegion, document, ifMatch string) *simChange {
	c := s.newChange(r, "plan")
	c.isPlan = true
	s.submit(c, func(ctx context.Context, n *node.Node, t api.ChangeOptions) (api.Change, error) {
		t.Bypass = append(t.Bypass, "majority")
		return n.Declare.Plans.Editor.PutPlan(ctx, api.Bundle{Document: document, Overwrite: []string{api.OverwriteAll}}, ifMatch, t)
	})
	return c
}

// editFile replaces the service document of a region's node.
func (s *simulation) editFile(r *simRegion, document string) *simChange {
	c := s.newChange(r, "plan in the file")
	c.isPlan = true
	s.writeFile(r, "service.yaml", document)
	return c
}

// promote asks a node to make itself, or sometimes another node, the primary.
func (s *simulation) promote(r *simRegion) { s.promoteAt(r, pick(s.rand, r, r, s.anyRegion())) }

func (s *simulation) promoteAt(r, target *simRegion) {
	if !r.serving() {
		return
	}
	s.submit(s.newChange(r, "promote %s", target.name), func(ctx context.Context, n *node.Node, t api.ChangeOptions) (api.Change, error) {
		t.Bypass = append(t.Bypass, "majority", "newerPlan") // so that plans are superseded
		return n.Declare.Plans.Editor.Promote(ctx, target.name, t)
	})
}

// override disables or enables a location.
func (s *simulation) override(r, location *simRegion, disable bool) {
	if !r.serving() {
		return
	}
	verb := "enable"
	if disable {
		verb = "disable"
	}
	c := s.newChange(r, "%s %s", verb, location.name)
	c.location, c.disable = location, disable
	c.mayHaveSeen, c.hasSeen = map[*simChange]bool{}, map[*simChange]bool{}
	for _, earlier := range s.changes[:c.number] {
		c.mayHaveSeen[earlier], c.hasSeen[earlier] = earlier.mayBeKnown.has(r), earlier.applied.has(r)
	}
	s.submit(c, func(ctx context.Context, n *node.Node, t api.ChangeOptions) (api.Change, error) {
		return n.Declare.Overrides.Switch(ctx, []api.Switch{{Object: "location/" + location.name, Property: "disableGateway", Text: snapshot.BoolText(disable)}}, t)
	})
}
