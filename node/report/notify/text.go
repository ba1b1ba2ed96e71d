package notify

import (
	"fmt"
	"slices"
	"strings"

	"meridian/admin/api"
	"meridian/internal/drill"
)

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
func drillText(d *api.Drill, state string) string {
	name := "drill of " + d.Location
	if d.Profile != "" {
		name = "drill of profile " + d.Profile + " in " + d.Location
	}
	switch {
	case d.Playbook != nil && d.Playbook.RealLoss:
		name = "failover from " + d.Location + " with playbook " + d.Playbook.Name
	case d.Playbook != nil:
		name += " with playbook " + d.Playbook.Name
	}
	switch state {
	case "running":
		if d.Until.IsZero() {
			return fmt.Sprintf("a %s is running, started by %s%s", name, api.DescribeCaller(d.By), because(d.Reason))
		}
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
	// maxNamed limits the notices that a summary lists.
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
		if len(group) > maxUngrouped {
			out = append(out, summarize(group))
			continue
		}
		for _, n := range group {
			line := n.Text
			if n.Next != "" {
				line += " → " + n.Next
			}
			out = append(out, line)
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
		names = append(names, n.Text)
	}
	list := strings.Join(names, ", ")
	if rest := len(all) - maxNamed; rest > 0 {
		list += fmt.Sprintf(" and %d more", rest)
	}
	if all[0].Kind == "order" {
		return fmt.Sprintf("%d overrides changed: %s → meridian change list", len(all), list)
	}
	return fmt.Sprintf("%d events (%s): %s", len(all), strings.ReplaceAll(all[0].Kind, "_", " "), list)
}

// worst returns the highest severity among notices.
func worst(notices []Notice) string {
	for _, severity := range []string{critical, warning} {
		if slices.ContainsFunc(notices, func(n Notice) bool { return n.Severity == severity }) {
			return severity
		}
	}
	return info
}

// severityIcon returns an emoji for the severity of a message.
func severityIcon(notices []Notice) string {
	switch worst(notices) {
	case critical:
		return "🔴"
	case warning:
		return "🟠"
	}
	if slices.ContainsFunc(notices, func(n Notice) bool { return n.State == over }) {
		return "🟢"
	}
	return "🔵"
}
