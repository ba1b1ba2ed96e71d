package api

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"meridian/internal/catalogue"
)

// Cause is the common cause of one or more problems.
type Cause struct {
	ID       string `json:"id" doc:"Identifies the cause while it lasts. Each of its problems has this value as its cause" example:"location/japaneast"`
	Kind     string `json:"kind" enum:"location,address,node,services,profile,backend,certificate,other"`
	Severity string `json:"severity" enum:"critical,warning,info" doc:"Highest severity of its problems"`
	Text     string `json:"text" doc:"The summary, the time and the effect together"`

	Summary string     `json:"summary" example:"japaneast is unreachable"`
	Failure bool       `json:"failure,omitempty" doc:"Whether the summary describes failed checks. Otherwise it is the text of the main problem"`
	Since   *time.Time `json:"since,omitempty" doc:"Estimated start of the failure. If several locations failed, when the last one did"`
	Effect  string     `json:"effect,omitempty" example:"8 services moved, and 2 did not because they have no health check."`
	OwnView bool       `json:"ownView,omitempty" doc:"Whether it may only appear because this node is cut off"`

	Subject   string                `json:"subject,omitempty" doc:"Object that has failed, or else the subject of the main problem"`
	Code      string                `json:"code" doc:"Code of the main problem"`
	Advice    string                `json:"advice,omitempty" doc:"Meaning of that code, and what to do"`
	Problems  int                   `json:"problems" doc:"Number of problems"`
	Locations List[string]          `json:"locations,omitempty" nullable:"false" doc:"IDs of the locations in which checks fail"`
	Services  List[AffectedService] `json:"services,omitempty" nullable:"false" doc:"Services that have an affected endpoint"`
}

// AffectedService is the effect of a cause on the DNS answers of one service.
type AffectedService struct {
	Profile string `json:"profile"`
	Effect  string `json:"effect" enum:"moved,sameLocation,standby,unchecked,noAlternative,undetected" doc:"moved: its clients get other addresses. sameLocation: they get the other gateways of the location. standby: they did not use the endpoint. The other values say why they are still sent there"`

	SentTo List[string] `json:"sentTo,omitempty" nullable:"false" doc:"If it has moved, the IDs of the locations in its DNS answers. An endpoint that is in no location is named instead"`
}

// The kinds of cause.
const (
	CauseLocation    = "location"
	CauseAddress     = "address"
	CauseNode        = "node"
	CauseServices    = "services" // several that fail in the same locations
	CauseService     = "profile"
	CauseBackend     = "backend"
	CauseCertificate = "certificate"
	CauseOther       = "other"
)

// The effects on a service.
const (
	EffectMoved         = "moved"
	EffectSameLocation  = "sameLocation"
	EffectStandby       = "standby"
	EffectUnchecked     = "unchecked"
	EffectNoAlternative = "noAlternative"
	EffectUndetected    = "undetected"
)

// CauseID returns the ID of a cause.
func CauseID(kind, name string) string { return kind + "/" + name }

// CauseWidth orders causes by how much they usually affect, given their IDs.
func CauseWidth(id string) int {
	kind, _, _ := strings.Cut(id, "/")
	return slices.Index([]string{CauseService, CauseBackend, CauseServices, CauseAddress, CauseNode, CauseLocation}, kind)
}

// Compose sets Effect and Text from the other fields.
func (c *Cause) Compose() {
	c.Effect, c.Text = effectText(c.Services)+destinationText(c.Services), c.Summary
	if !c.Failure {
		return
	}
	if c.OwnView && c.Effect != "" {
		c.Effect = "In this node's view, " + c.Effect
	}
	if c.Since != nil {
		layout := "15:04:05 UTC"
		if time.Since(*c.Since) > 12*time.Hour {
			layout = "2006-01-02 15:04 UTC"
		}
		c.Text += " since " + c.Since.UTC().Format(layout)
	}
	c.Text = strings.TrimSpace(c.Text + ". " + c.Effect)
}

// CompleteCauses gives each problem without a listed cause one of its own, because the command line and
// the dashboard show problems only below their causes.
func (s *Status) CompleteCauses() {
	s.Problems, s.Causes = slices.Clone(s.Problems), slices.Clone(s.Causes)
	index := map[string]int{}
	for i := range s.Causes {
		index[s.Causes[i].ID] = i
	}
	for i := range s.Problems {
		p := &s.Problems[i]
		if _, listed := index[p.Cause]; listed {
			continue
		}
		p.Cause = CauseID(CauseOther, p.Code+"/"+p.Subject)
		if _, listed := index[p.Cause]; !listed {
			index[p.Cause] = len(s.Causes)
			s.Causes = append(s.Causes, Cause{
				ID: p.Cause, Kind: CauseOther, Severity: p.Severity, Text: p.Text, Summary: p.Text,
				Subject: p.Subject, Code: p.Code, Advice: catalogue.ProblemOf(p.Code).PlainAdvice(),
			})
		}
		s.Causes[index[p.Cause]].Problems++
	}
	slices.SortStableFunc(s.Causes, func(a, b Cause) int {
		return catalogue.Rank(a.Severity) - catalogue.Rank(b.Severity)
	})
}

// destinationText says where the clients of the services that have moved are sent.
func destinationText(services []AffectedService) string {
	const maxNamed = 8
	var names []string
	for _, s := range services {
		names = append(names, s.SentTo...)
	}
	slices.Sort(names)
	if names = slices.Compact(names); len(names) > maxNamed {
		names = append(names[:maxNamed-1], fmt.Sprint(len(names)-maxNamed+1, " others"))
	}
	switch last := len(names) - 1; {
	case last < 0:
		return ""
	case last > 0:
		names = []string{strings.Join(names[:last], ", "), names[last]}
	}
	return " Clients are now sent to " + strings.Join(names, " and ") + "."
}

// effectText says how many services have moved, and why the others have not.
func effectText(services []AffectedService) string {
	counts := map[string]int{}
	for _, s := range services {
		counts[s.Effect]++
	}
	var clauses []string
	for _, e := range []struct{ effect, one, many string }{
		{EffectMoved, "moved", "moved"},
		{EffectSameLocation, "uses the location's other gateways", "use the location's other gateways"},
		{EffectUnchecked, "did not move because it has no health check", "did not move because they have no health check"},
		{EffectNoAlternative, "has no healthy alternative", "have no healthy alternative"},
		{EffectUndetected, "has not been marked as down", "have not been marked as down"},
		{EffectStandby, "uses it only as a standby", "use it only as a standby"},
	} {
		n, noun, verb := counts[e.effect], "services ", e.many
		if n == 1 {
			noun, verb = "service ", e.one
		}
		if len(clauses) > 0 {
			noun = ""
		}
		if n > 0 {
			clauses = append(clauses, fmt.Sprintf("%d %s%s", n, noun, verb))
		}
	}
	switch last := len(clauses) - 1; {
	case last < 0:
		return ""
	case last > 0:
		clauses[last] = "and " + clauses[last]
	}
	return strings.Join(clauses, ", ") + "."
}
