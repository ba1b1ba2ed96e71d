package safety

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/configs/plandiff"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// Limits on the size of a comparison.
const (
	maxGroups   = 2000 // client groups compared; more than the built-in table has
	maxProfiles = 2000 // changed profiles compared
	maxExamples = 3    // examples shown per profile
	maxLines    = 20   // lines shown per list of changes
)

// Compare returns the differences between the current answers and those of g, assuming
// the same health and overrides. It tests one client from each group of clients that
// the client tables treat alike.
func Compare(before *snapshot.Live, g *snapshot.Generation) *api.AnswerChanges {
	return CompareSnapshots(before, g, before.WithPlan(g, g.FoldInput(before.Overrides)).Folding.Snapshot())
}

// CompareSnapshots is like Compare, for a given snapshot of g.
func CompareSnapshots(before *snapshot.Live, g *snapshot.Generation, after *routing.Snapshot) *api.AnswerChanges {
	clients := representatives(g.ComparedGroups(before.Structure.Clients(), after.Clients()))
	d := &api.AnswerChanges{Groups: len(clients)}
	compared := 0
	for i := range g.Service.Plan.Profiles {
		if after.SameInputs(before.Snapshot, routing.ProfileID(i)) {
			continue
		}
		if compared++; compared > maxProfiles {
			d.Skipped++
			continue
		}
		if p, changed := compareProfile(before.Snapshot, after, routing.ProfileID(i), clients); changed {
			d.Profiles = append(d.Profiles, p)
		}
	}
	for i := range before.Service.Plan.Profiles {
		name := before.Service.Plan.Profiles[i].Name
		if _, stays := g.Structure.ProfileID(name); !stays {
			d.Profiles = append(d.Profiles, api.ProfileChange{Name: string(name), Kind: "removed", Groups: len(clients)})
		}
	}
	d.Zone = zoneDifference(before.Service.Zones, g.Service.Zones)
	d.Gateway, d.Other = plandiff.GatewayChanges(before.Bundle, g.Bundle), plandiff.OtherChanges(before.Bundle, g.Bundle)
	d.Other = append(d.Other, plandiff.ImpliedChanges(before.Service, g.Service)...)
	for i := range g.Service.Monitors {
		m := &g.Service.Monitors[i]
		was := before.Index.Monitor[m.ID]
		if was != nil && !was.SameProbe(&m.Target) && was.Check.Summary() != m.Check.Summary() {
			d.Other = append(d.Other, "~ target "+string(m.ID)+": the health check becomes "+m.Check.Summary())
		}
	}
	slices.SortStableFunc(d.Profiles, func(a, b api.ProfileChange) int { return cmp.Compare(b.Groups, a.Groups) })
	d.Text = textOf(d)
	return d
}

// OnlyProfiles returns d for a caller that is limited to profiles, or unchanged if there are none.
// The profiles of other teams can change too, because they may nest the caller's.
func OnlyProfiles(d *api.AnswerChanges, profiles []string) *api.AnswerChanges {
	if len(profiles) == 0 {
		return d
	}
	out := *d
	out.Profiles = slices.DeleteFunc(slices.Clone(d.Profiles), func(p api.ProfileChange) bool {
		return !slices.Contains(profiles, p.Name)
	})
	if len(out.Profiles) < len(d.Profiles) {
		out.Text = textOf(&out)
	}
	return &out
}

func compareProfile(before, after *routing.Snapshot, id routing.ProfileID, clients []routing.Client) (api.ProfileChange, bool) {
	name := after.Plan().Profiles[id].Name
	p := api.ProfileChange{Name: string(name), Kind: "changed"}
	old, known := before.ProfileID(name)
	if !known {
		p.Kind, p.Groups = "added", len(clients)
		return p, true
	}
	oldAnswer, newAnswer := answersOf(before, old), answersOf(after, id)
	for _, c := range clients {
		was, is := oldAnswer(c), newAnswer(c)
		if was == is {
			continue
		}
		if p.Groups++; len(p.Examples) < maxExamples {
			prefix, _ := c.Addr.Prefix(int(c.Bits))
			p.Examples = append(p.Examples, api.AnswerChange{Client: prefix.String(), Geo: string(geoOf(after, c)), Before: was.versus(is), After: is.versus(was)})
		}
	}
	return p, p.Groups > 0
}

// representatives returns one client of each of the first maxGroups groups.
func representatives(groups []snapshot.ComparedGroup) (out []routing.Client) {
	for _, g := range groups[:min(len(groups), maxGroups)] {
		out = append(out, g.Client)
	}
	return out
}

// comparableAnswer is a client's answer in a form that can be compared between plans.
type comparableAnswer struct {
	text string
	ttl  uint32 // seconds
}

// versus formats a for display next to b. It includes the TTL if that is the only
// difference.
func (a comparableAnswer) versus(b comparableAnswer) string {
	if a.text == b.text && a.ttl != b.ttl {
		return fmt.Sprintf("%s ttl %d", a.text, a.ttl)
	}
	return a.text
}

// answersOf is like answerOf for many clients. It formats each distinct answer only once.
func answersOf(s *routing.Snapshot, id routing.ProfileID) func(routing.Client) comparableAnswer {
	type key struct {
		v4, v6 routing.SetID
		ttl    uint32
	}
	known, hasIPv6 := map[key]comparableAnswer{}, s.Answers(id).IPv6
	return func(c routing.Client) comparableAnswer {
		var v4, v6 routing.Decision
		if s.Decide(&routing.Query{Profile: id, Client: c}, &v4); hasIPv6 {
			s.Decide(&routing.Query{Profile: id, Family: routing.IPv6, Client: c}, &v6)
		}
		k := key{v4.Set, v6.Set, v4.TTL}
		answer, found := known[k]
		if !found {
			answer = answerOf(s, id, c)
			answer.text += otherAddresses(s, id, c, strings.Fields(answer.text))
			known[k] = answer
		}
		return answer
	}
}

func answerOf(s *routing.Snapshot, id routing.ProfileID, c routing.Client) comparableAnswer {
	var d routing.Decision
	s.Decide(&routing.Query{Profile: id, Client: c}, &d)
	if d.Set == routing.NoSet {
		return comparableAnswer{text: "no answer"}
	}
	set := s.Set(d.Set)
	if set.Name != "" {
		return comparableAnswer{set.Name, d.TTL}
	}
	var v6 routing.Decision // an AAAA query may get another endpoint
	if s.Decide(&routing.Query{Profile: id, Family: routing.IPv6, Client: c}, &v6); v6.Set != routing.NoSet {
		set.IPv6 = s.Set(v6.Set).IPv6
	}
	var parts []string
	for _, a := range slices.Concat(set.IPv4, set.IPv6) {
		parts = append(parts, a.String())
	}
	return comparableAnswer{strings.Join(parts, " "), d.TTL}
}

func geoOf(s *routing.Snapshot, c routing.Client) routing.GeoCode {
	t := s.Clients()
	return t.Info(t.Class(t.Find(c.Addr))).Geo
}

// otherAddresses lists the addresses that a client can get besides those in one answer, or returns
// "". A MultiValue profile returns only some of its addresses at a time.
func otherAddresses(s *routing.Snapshot, id routing.ProfileID, c routing.Client, listed []string) string {
	var others []string
	for _, f := range []routing.Family{routing.IPv4, routing.IPv6} {
		s.Odds(&routing.Query{Profile: id, Family: f, Client: c, NoExploration: true}, func(chance routing.Chance) {
			if chance.Set == routing.NoSet || chance.Probability == 1 {
				return
			}
			set := s.Set(chance.Set)
			for _, a := range slices.Concat(set.IPv4, set.IPv6) {
				others = append(others, a.String())
			}
		})
	}
	slices.Sort(others)
	if others = slices.DeleteFunc(slices.Compact(others), func(a string) bool { return slices.Contains(listed, a) }); len(others) == 0 {
		return ""
	}
	return " (or " + strings.Join(others, " ") + ")"
}

// textOf formats the changes as a one-line summary followed by examples.
func textOf(d *api.AnswerChanges) string {
	var parts []string
	for _, p := range d.Profiles[:min(len(d.Profiles), 5)] {
		parts = append(parts, fmt.Sprintf("%s %s (%d of %d client groups)", p.Name, p.Kind, p.Groups, d.Groups))
	}
	if more := len(d.Profiles) - 5; more > 0 {
		parts = append(parts, "and "+api.Counted(more, "more profile"))
	}
	if len(d.Profiles) == 0 {
		parts = append(parts, fmt.Sprintf("no answer changes for any of %d client groups", d.Groups))
	}
	if len(d.Zone) > 0 {
		parts = append(parts, api.Counted(len(d.Zone), "changed zone record", "changed zone records"))
	}
	if len(d.Gateway) > 0 {
		parts = append(parts, api.Counted(len(d.Gateway), "gateway change"))
	}
	if len(d.Other) > 0 {
		parts = append(parts, api.Counted(len(d.Other), "other change"))
	}
	if d.Skipped > 0 {
		parts = append(parts, api.Counted(d.Skipped, "profile")+" not compared")
	}
	var examples []string
	for _, p := range d.Profiles {
		for _, e := range p.Examples {
			examples = append(examples, fmt.Sprintf("%s: %s (%s): %s -> %s", p.Name, e.Client, e.Geo, e.Before, e.After))
		}
	}
	lines := slices.Concat([]string{strings.Join(parts, ", ")}, firstLines(examples, "more example"),
		firstLines(d.Zone, "more record"), firstLines(d.Gateway, "more gateway change"), firstLines(d.Other, "more change"))
	return strings.Join(lines, "\n")
}

// firstLines indents the first maxLines lines, and replaces the rest with a count.
func firstLines(all []string, rest string) (out []string) {
	for _, line := range all[:min(len(all), maxLines)] {
		out = append(out, "  "+line)
	}
	if more := len(all) - maxLines; more > 0 {
		out = append(out, "  and "+api.Counted(more, rest))
	}
	return out
}
