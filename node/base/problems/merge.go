package problems

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/internal/text/shorten"
	"meridian/node/base/members/nodereport"
)

// showsEverywhere reports whether a problem of one node belongs in the status of all.
func showsEverywhere(severity, code string) bool {
	return severity == catalogue.Critical || catalogue.ProblemOf(code).Shared
}

// reported is a problem that other nodes have.
type reported struct {
	key
	text  string   // as reported by the first of the nodes
	nodes []string // sorted
	local bool     // only the affected nodes can detect it
}

// Merge adds the problems in the reports of other nodes, given by node name, to the
// problems that the node self has found. A problem that several nodes have appears once.
func (t *Tracker) Merge(now time.Time, self string, found []api.Problem, reports map[string]nodereport.Report) []api.Problem {
	out := slices.Clone(found)
	index := map[key]int{}
	for i, p := range found {
		index[keyOf(p.Severity, p.Code, p.Subject)] = i
	}
	for _, r := range groupReported(reports) {
		switch i, here := index[r.key]; {
		case here:
			out[i].Nodes = append([]string{self}, r.nodes...)
			if r.local {
				out[i].Text += " (also on " + Abbreviate(r.nodes) + ")"
			}
		case !t.recentlyFound(now, r.key):
			out = append(out, api.Problem{
				Severity: r.severity, Code: r.code, Subject: r.subject, Nodes: r.nodes, Text: "on " + Abbreviate(r.nodes) + ": " + r.text,
			})
		}
	}
	return out
}

func (t *Tracker) recentlyFound(now time.Time, k key) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return now.Sub(t.recent[k].seen) < resolveDelay
}

// groupReported lists the reported problems that show everywhere, each with its nodes.
func groupReported(reports map[string]nodereport.Report) (out []*reported) {
	groups := map[key]*reported{}
	add := func(node string, list []nodereport.OwnProblem, local bool) {
		for _, p := range list[:min(len(list), nodereport.MaxOwn)] {
			if !showsEverywhere(p.Severity, p.Code) {
				continue
			}
			k := keyOf(p.Severity, p.Code, p.Subject)
			if groups[k] == nil {
				groups[k] = &reported{key: k, text: shorten.To(p.Text, nodereport.MaxProblemText), local: local}
				out = append(out, groups[k])
			}
			groups[k].nodes = slices.Compact(append(groups[k].nodes, node))
		}
	}
	for _, node := range slices.Sorted(maps.Keys(reports)) {
		add(node, reports[node].Own, true)
		add(node, reports[node].Critical, false)
	}
	return out
}

// Abbreviate lists the first three names and counts the rest.
func Abbreviate(all []string) string {
	const most = 3
	if len(all) <= most {
		return strings.Join(all, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(all[:most], ", "), len(all)-most)
}
