package catalogue

import (
	"slices"
	"strings"
)

// The severities of a problem.
const (
	Critical = "critical"
	Warning  = "warning"
	Info     = "info"
)

// Rank orders severities, with the most severe first.
func Rank(severity string) int { return slices.Index([]string{Critical, Warning, Info}, severity) }

// Kind is the part of the product that a problem concerns. Its value is a heading in the manual.
type Kind string

// The kinds of problem.
const (
	Answers    Kind = "DNS answers"
	Health     Kind = "Health"
	Steering   Kind = "Automatic steering"
	Gateways   Kind = "Gateways and backends"
	Plans      Kind = "Plans and overrides"
	Nodes      Kind = "Nodes"
	Operations Kind = "Scaling and notifications"
	Secrets    Kind = "Certificates and secrets"
	Clients    Kind = "Client locations and latency"
)

// Scope says which nodes can detect a problem.
type Scope uint8

// The scopes of a problem.
const (
	AnyNode Scope = iota
	OwnNode       // it concerns the node's own disk, files, ports or network
)

// Problem declares a problem.
type Problem struct {
	Code     string
	Severity string // the usual one; a component may raise or lower it according to the effect
	Kind     Kind
	Scope    Scope
	// Shared makes the status of other nodes show it even if it is not critical, because it explains
	// why traffic leaves a location, or because those nodes cannot see it themselves.
	Shared bool
	// FromSilence is true if any node that has stopped reporting explains it.
	FromSilence bool
	Failover    bool // it says that a health status has changed, or has failed to

	// Advice gives the meaning and the action, in Markdown. Links are relative to docs/reference.
	Advice string
}

// Problems returns all declarations.
func Problems() []Problem {
	all := problems()
	return all[:]
}

// ProblemOf returns the declaration of a code.
func ProblemOf(code string) Problem {
	all := problems()
	for i := range all {
		if all[i].Code == code {
			return all[i]
		}
	}
	return Problem{Code: code, Severity: Warning}
}

// PlainAdvice returns the advice without the destinations of its links.
func (p Problem) PlainAdvice() string {
	var out strings.Builder
	for rest := p.Advice; rest != ""; {
		label, link, _ := strings.Cut(rest, "](")
		if open := strings.LastIndex(label, "["); link != "" && open >= 0 {
			label = label[:open] + label[open+1:]
		}
		out.WriteString(label)
		_, rest, _ = strings.Cut(link, ")")
	}
	return out.String()
}
