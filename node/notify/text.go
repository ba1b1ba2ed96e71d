package notify

import (
	"fmt"
	"strconv"
	"strings"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/routing"
)

// nextOf returns a command that helps with a problem; empty if its text has one.
func nextOf(p *api.Problem) string {
	_, name, _ := strings.Cut(p.Subject, "/")
	switch {
	case strings.Contains(p.Text, "meridian "):
		return ""
	case p.Code == "target_down":
		return "meridian health probe " + name
	case p.Code == "location_lost":
		return "meridian location list"
	case strings.HasPrefix(p.Subject, "certificate/"):
		return "meridian certificate show " + name
	}
	return "meridian status"
}

// overText is the text for a resolved problem.
func overText(n *Notice, s *snapshot) string {
	_, name, _ := strings.Cut(n.Subject, "/")
	switch n.Kind {
	case "target_down":
		return name + " is up again"
	case "location_lost":
		return s.name(name) + " is up again"
	case "serving_best_effort", "serving_nothing":
		return "clients of " + name + " are sent to endpoints that are up again"
	case "switched_off":
		return name + " is switched on again"
	}
	text, _, _ := strings.Cut(n.Text, ": meridian ") // a command that helped
	return "over: " + text
}

// drillText says what became of a drill.
func drillText(d *api.Drill, location, state string) string {
	name := "drill of " + location
	switch state {
	case "running":
		return fmt.Sprintf("a %s has begun, until %s at the latest, by %s%s", name, d.Until.UTC().Format("15:04 MST"), d.By, because(d.Reason))
	case "ended":
		return fmt.Sprintf("the %s has ended: %s%s", name, d.End, because(d.Why))
	case "met":
		return fmt.Sprintf("the %s showed what was expected", name)
	case "not_met":
		return fmt.Sprintf("the %s did not show what was expected", name)
	}
	return fmt.Sprintf("whether the %s showed what was expected could not be measured", name)
}

func drillNext(d *api.Drill, state string) string {
	if state == "running" {
		return "meridian drill status"
	}
	return "meridian drill report " + d.ID
}

// settingText puts a setting into words.
func settingText(name string, p intent.Property, text string) string {
	name = strings.Replace(name, "/", " ", 1)
	set := func(when, yes, no string) string {
		if text == when {
			return name + " " + yes
		}
		return name + " " + no
	}
	switch p {
	case intent.DisableGateway:
		return set("true", "is disabled", "is enabled")
	case intent.EndpointStatus, intent.ProfileStatus, intent.BackendStatus:
		return set("Disabled", "is disabled", "is enabled")
	case intent.Frozen:
		if text == "true" {
			return "verdicts are frozen: probes change no answer"
		}
		return "verdicts are not frozen: probes change answers"
	case intent.Forgotten:
		return set("true", "is gone for good", "is not gone")
	case intent.Removing:
		return set("true", "leaves the plan when no more clients come", "stays in the plan")
	case intent.Verdict:
		if text == "" {
			return name + " is what probes find"
		}
		return name + " counts as " + text
	case intent.Shed:
		if slots, _ := strconv.Atoi(text); slots > 0 {
			return fmt.Sprintf("%s: %d %% of its clients are sent elsewhere", name, (100*slots+routing.Slots/2)/routing.Slots)
		}
		return name + " gets all of its clients again"
	case intent.Breaker:
		if text == "" {
			return "the breaker of " + name + " follows its rule"
		}
		return "the breaker of " + name + " is held " + text
	}
	return fmt.Sprintf("%s of %s is %s", p, name, text)
}

func because(reason string) string {
	if reason == "" {
		return ""
	}
	return ": " + reason
}

const (
	// maxAlike is how many notices of one kind have a line each; more share one.
	maxAlike = 3
	// maxNamed is how many of them that line names.
	maxNamed = 5
	// maxLines is the most lines of a message.
	maxLines = 20
)

// linesOf formats notices as lines, and groups similar ones.
func linesOf(notices []Notice, more int) (out []string) {
	type kind struct{ kind, state string }
	alike := map[kind][]*Notice{}
	var order []kind
	for i := range notices {
		k := kind{notices[i].Kind, notices[i].State}
		if alike[k] == nil {
			order = append(order, k)
		}
		alike[k] = append(alike[k], &notices[i])
	}
	for _, k := range order {
		if all := alike[k]; len(all) > maxAlike {
			out = append(out, together(all))
			continue
		}
		for _, n := range alike[k] {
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

// together sums up notices of one kind in a line.
func together(all []*Notice) string {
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
	case first.Kind == "target_down" && first.State == begun:
		return fmt.Sprintf("%d endpoints are down: %s → meridian health", len(all), list)
	case first.Kind == "target_down":
		return fmt.Sprintf("%d endpoints are up again: %s", len(all), list)
	case first.Kind == "order":
		return fmt.Sprintf("%d orders: %s → meridian change list", len(all), list)
	case first.State == begun:
		return fmt.Sprintf("%d problems (%s): %s → meridian status", len(all), what, list)
	case first.State == over:
		return fmt.Sprintf("%d problems are over (%s): %s", len(all), what, list)
	default:
		return fmt.Sprintf("%d times %s: %s", len(all), what, list)
	}
}

// worst returns the greatest severity of notices.
func worst(notices []Notice) string {
	out := "info"
	for i := range notices {
		switch s := notices[i].Severity; s {
		case "critical":
			return s
		case "warning":
			out = s
		}
	}
	return out
}

// mark returns a sign that shows at a glance how bad a message is.
func mark(notices []Notice) string {
	switch worst(notices) {
	case "critical":
		return "🔴"
	case "warning":
		return "🟠"
	}
	for i := range notices {
		if notices[i].State == over {
			return "🟢"
		}
	}
	return "🔵"
}
