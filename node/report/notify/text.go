package notify

import (
	"cmp"
	"fmt"
	"strings"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/internal/drill"
)

// suggestedCommand returns a command for investigating a problem, or "" if its text
// already includes one.
func suggestedCommand(p *api.Problem) string {
	_, name, _ := strings.Cut(p.Subject, "/")
	switch {
	case strings.Contains(p.Text, "meridian "):
		return ""
	case strings.HasPrefix(p.Subject, "certificate/"):
		return "meridian certificate show " + name
	}
	return cmp.Or(catalogue.ProblemOf(p.Code).CommandFor(name), "meridian status")
}

// resolvedText returns the text for a resolved problem.
func resolvedText(n *Notice, s *observation) string {
	if n.Cause != "" {
		return "resolved: " + n.Summary
	}
	_, name, _ := strings.Cut(n.Subject, "/")
	if n.Kind == catalogue.LocationLost {
		name = s.name(name)
	}
	return cmp.Or(catalogue.ProblemOf(n.Kind).ResolvedFor(name), "resolved: "+withoutAdvice(n.Text))
}

// withoutAdvice removes the sentence that suggests a command from the text of a
// problem, together with everything after it.
func withoutAdvice(text string) string {
	text, _, _ = strings.Cut(text, api.AfterChange)
	before, _, found := strings.Cut(text, " meridian ")
	if end := max(strings.LastIndex(before, ". "), strings.LastIndex(before, "; ")); found && end > 0 {
		return before[:end]
	}
	before, _, _ = strings.Cut(text, ": meridian ")
	return before
}

// drillText describes the new state of a drill.
func drillText(d *api.Drill, location, state string) string {
	name := "drill of " + location
	if d.Profile != "" {
		name = "drill of profile " + d.Profile + " in " + location
	}
	switch state {
	case "running":
		return fmt.Sprintf("a %s is running until %s at the latest, started by %s%s", name, d.Until.UTC().Format("15:04 MST"), api.DescribeCaller(d.By), because(d.Reason))
	case "ended":
		return fmt.Sprintf("the %s has ended: %s%s", name, drill.Cause(d.End).Label(), because(d.Why))
	case "met":
		return fmt.Sprintf("the %s met its expectations", name)
	case "not_met":
		return fmt.Sprintf("the %s did not meet its expectations", name)
	}
	return fmt.Sprintf("the result of the %s could not be measured", name)
}

func drillNext(d *api.Drill, state string) string {
	if state == "running" {
		return "meridian drill status"
	}
	return "meridian drill report " + d.ID
}

func because(reason string) string {
	if reason == "" {
		return ""
	}
	return ": " + reason
}

const (
	// maxUngrouped is the number of notices of one kind above which they are summarized in
	// one line.
	maxUngrouped = 3
	// maxNamed limits the subjects that a summary lists.
	maxNamed = 5
	// maxLines limits the lines of a message.
	maxLines = 20
)

func isCritical(n Notice) bool { return n.Severity == critical }

// criticalFirst returns the notices with the critical ones in front, and otherwise in order.
func criticalFirst(notices []Notice) []Notice {
	first, others := partition(notices, func(n *Notice) bool { return isCritical(*n) })
	return append(first, others...)
}

// groupsOf groups similar notices. A problem that was part of two incidents ends only once.
func groupsOf(notices []Notice) (out [][]*Notice) {
	type kind struct{ kind, state, severity, cause string }
	index, ended := map[kind]int{}, map[string]bool{}
	for _, n := range criticalFirst(notices) {
		if n.State == over && ended[n.key()] {
			continue
		}
		ended[n.key()] = n.State == over
		k := kind{n.Kind, n.State, n.Severity, n.Cause}
		if _, known := index[k]; !known {
			index[k], out = len(out), append(out, nil)
		}
		out[index[k]] = append(out[index[k]], &n)
	}
	return out
}

// linesOf formats notices as lines. Critical ones come first, and similar ones share a line.
func linesOf(notices []Notice, more int) (out []string) {
	for _, group := range groupsOf(notices) {
		shown := group
		if len(group) > maxUngrouped {
			shown = nil
			if isCritical(*group[0]) { // a summary has neither the cause nor the remedy
				shown = group[:1]
			}
		}
		for _, n := range shown {
			line := n.Text
			if n.Next != "" {
				line += " → " + n.Next
			}
			out = append(out, line)
		}
		if len(shown) < len(group) {
			out = append(out, summarize(group))
		}
	}
	if extra := len(out) - maxLines; extra > 0 {
		out, more = out[:maxLines], more+extra
	}
	if more > 0 {
		out = append(out, fmt.Sprintf("and %d more → meridian events", more))
	}
	return out
}

// summarize describes several notices of one kind in one line.
func summarize(all []*Notice) string {
	var names []string
	for _, n := range all[:min(len(all), maxNamed)] {
		name := n.Text
		if n.State != "" {
			_, name, _ = strings.Cut(n.Subject, "/")
		}
		names = append(names, name)
	}
	list := strings.Join(names, ", ")
	if rest := len(all) - maxNamed; rest > 0 {
		list += fmt.Sprintf(" and %d more", rest)
	}
	what := strings.ReplaceAll(all[0].Kind, "_", " ")
	switch first := all[0]; {
	case first.Kind == catalogue.TargetDown && first.State == begun:
		return fmt.Sprintf("%d endpoints are down: %s → meridian health", len(all), list)
	case first.Kind == catalogue.TargetDown:
		return fmt.Sprintf("%d endpoints are up again: %s", len(all), list)
	case first.Kind == "order":
		return fmt.Sprintf("%d overrides changed: %s → meridian change list", len(all), list)
	case first.State == begun:
		return fmt.Sprintf("%d problems (%s): %s → meridian status", len(all), what, list)
	case first.State == over:
		return fmt.Sprintf("%d problems resolved (%s): %s", len(all), what, list)
	default:
		return fmt.Sprintf("%d events (%s): %s", len(all), what, list)
	}
}

// worst returns the highest severity among notices.
func worst(notices []Notice) string {
	out := info
	for i := range notices {
		switch s := notices[i].Severity; s {
		case critical:
			return s
		case warning:
			out = s
		}
	}
	return out
}

// severityIcon returns an emoji for the severity of a message.
func severityIcon(notices []Notice) string {
	switch worst(notices) {
	case critical:
		return "🔴"
	case warning:
		return "🟠"
	}
	for i := range notices {
		if notices[i].State == over {
			return "🟢"
		}
	}
	return "🔵"
}
