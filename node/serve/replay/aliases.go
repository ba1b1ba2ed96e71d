package replay

import (
	"slices"

	"meridian/dnsserver"
	"meridian/internal/network/dnswire"
	"meridian/node/state/snapshot"
)

// Limits of following CNAME records.
// Records are no longer followed once there are more than maxChances possible answers.
const (
	maxAliases = 8
	maxChances = 256
)

// oddsThroughAliases is like dnsserver.View.Odds, but follows each CNAME record that points into one of
// the zones, as a resolver does. The decision of a chance is that of the last profile in its chain.
func oddsThroughAliases(l *snapshot.Live, q dnsserver.Question) ([]dnsserver.Chance, error) {
	todo, err := l.View.Odds(q)
	var out []dnsserver.Chance
	for ; err == nil && len(todo) > 0; todo = todo[1:] {
		first := todo[0]
		target, follows := aliasTarget(l, q, &first.Reply)
		if !follows || len(out)+len(todo) > maxChances {
			out = append(out, first)
			continue
		}
		next := q
		next.Name = target
		var rest []dnsserver.Chance
		rest, err = l.View.Odds(next)
		for _, c := range rest {
			if !c.Decided {
				c.Decided, c.Query, c.Set = first.Decided, first.Query, first.Set
			}
			c.Probability, c.Scope = c.Probability*first.Probability, max(c.Scope, first.Scope)
			if ends := len(c.Answers) == 0; ends {
				c.Answers = first.Answers
				out = append(out, c)
				continue
			}
			c.Answers = slices.Concat(first.Answers, c.Answers)
			todo = append(todo, c)
		}
	}
	return out, err
}

// aliasTarget returns the name to ask next, if a reply ends with a CNAME record that points into one of
// the zones.
func aliasTarget(l *snapshot.Live, q dnsserver.Question, r *dnsserver.Reply) (_ dnswire.Name, follows bool) {
	n := len(r.Answers)
	if n == 0 || n > maxAliases || r.Answers[n-1].Type != "CNAME" || dnswire.TypeName(q.Type) == "CNAME" {
		return "", false
	}
	target, err := dnswire.ParseName(r.Answers[n-1].Data)
	loops := slices.ContainsFunc(r.Answers, func(a dnsserver.ReplyRecord) bool { return a.Name == target })
	return target, err == nil && l.InOwnZone(target) && !loops
}
