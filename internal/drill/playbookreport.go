package drill

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"meridian/internal/playbook"
	"meridian/routing"
)

// PlaybookReport is the report of a run of a playbook.
type PlaybookReport struct {
	Spec      Spec                 `json:"spec"`
	Playbook  string               `json:"playbook"`
	To        routing.LocationName `json:"to,omitempty"`
	RealLoss  bool                 `json:"realLoss,omitempty"`
	Situation string               `json:"situation"`
	Steps     []StepRecord         `json:"steps"`
	Services  []ServiceRecovery    `json:"services"`
	PlaybookResults

	run *playbook.Run
}

// StepRecord is an entry of a run's log. Its Step counts from 1.
type StepRecord struct {
	playbook.Entry
	Title string `json:"title"`
	Back  bool   `json:"back,omitempty"`
}

// ServiceRecovery holds the time from the first step that names a service until its clients were served at the
// destination. It is zero if that was not seen.
type ServiceRecovery struct {
	Service routing.ProfileName `json:"service"`
	Out     time.Duration       `json:"out,omitempty"`
	Back    time.Duration       `json:"back,omitempty"`

	began  time.Time     // when that step began, on the way out
	cached time.Duration // the part of Out in which clients followed their cached answers
}

// NewPlaybookReport returns a report without results. The functions describe a step and a caller.
func NewPlaybookReport(run *playbook.Run, s Spec, title func(int) string, person func(string) string) *PlaybookReport {
	s.By, s.Signals = person(s.By), s.Signals.public()
	r := &PlaybookReport{Spec: s, Playbook: run.Playbook.Name, To: run.Playbook.To, RealLoss: run.RealLoss, run: run}
	type way struct {
		service routing.ProfileName
		back    bool
	}
	began, served := map[way]time.Time{}, map[way]*playbook.Entry{}
	for i, e := range run.Log {
		back := e.Step >= run.Stay()
		for _, name := range run.Steps[e.Step].Services {
			w := way{name, back}
			if began[w] = cmp.Or(began[w], e.Began); e.Status == playbook.Done && e.Recovery > 0 {
				served[w] = cmp.Or(served[w], &run.Log[i])
			}
		}
		if e.Status != playbook.Waiting || i == len(run.Log)-1 || e.By != "" { // the decision repeats it
			record := StepRecord{e, title(e.Step), back}
			record.Step, record.By = e.Step+1, person(e.By)
			r.Steps = append(r.Steps, record)
		}
	}
	for _, name := range playbook.Moved(run.Playbook.Steps) {
		one := ServiceRecovery{Service: name, began: began[way{name, false}]}
		if e := served[way{name, false}]; e != nil {
			one.Out, one.cached = max(0, e.Began.Sub(one.began))+e.Recovery, e.Cached
		}
		if e := served[way{name, true}]; e != nil {
			one.Back = max(0, e.Began.Sub(began[way{name, true}])) + e.Recovery
		}
		r.Services = append(r.Services, one)
	}
	return r
}

// Render returns the report as markdown, html or json.
func (r *PlaybookReport) Render(format string) (contentType string, body []byte, err error) {
	return render(r, format)
}

func (r *PlaybookReport) document() document {
	start := StampOf(r.Steps[0].Began)
	d := document{Title: "Playbook run " + r.Spec.ID, Verdict: r.Verdict, Cover: []*table{r.factsTable()}}
	d.Lead = []string{r.Situation, r.Failures.sentence(), "Result: " + r.Verdict.Label() + "."}
	for _, c := range r.Clauses {
		if c.Verdict == NotMet || c.Verdict == NotMeasurable {
			d.Lead = append(d.Lead, fmt.Sprintf("The claim that %s is %s: %s.", c.Claim, c.Verdict, cmp.Or(c.Why, c.Measured)))
		}
	}
	d.Sections = []section{r.stepsSection("The way out", false), r.stepsSection("The way back", true), r.servicesSection()}
	if len(r.Clauses) > 0 {
		d.Sections = append(d.Sections, (&Report{Clauses: r.Clauses}).hypothesisSection())
	}
	if len(r.Events) > 0 {
		d.Sections = append(d.Sections, eventsSection("Events", r.Events, start))
	}
	if len(r.Notes) > 0 {
		d.Sections = append(d.Sections, section{Title: "Notes", Text: r.Notes})
	}
	return d
}

func (r *PlaybookReport) factsTable() *table {
	t := &table{Caption: "Record of the run", Head: []string{"Item", "Value"}}
	const layout = time.DateTime + " UTC"
	occasion, ended := "drill", "not yet"
	if r.run.Ended() {
		ended = r.run.Head().Ended.UTC().Format(layout)
	}
	if r.RealLoss {
		occasion = "real loss"
	}
	for _, row := range [][2]string{
		{"Playbook", r.Playbook},
		{"Occasion", occasion},
		{"Started", r.Steps[0].Began.UTC().Format(layout)},
		{"Ended", ended},
		{"Started by", r.Spec.By},
		{"Reason", r.Spec.Reason},
		{"Zone", r.Spec.Context.Zone},
		{"From", r.Spec.Location.Label()},
		{"To", r.To.Label()},
		{"Meridian version", r.Spec.Context.Version},
	} {
		if row[1] != "" {
			t.add(row[0], row[1])
		}
	}
	return t
}

func (r *PlaybookReport) stepsSection(title string, back bool) section {
	t := &table{Caption: "Steps", Head: []string{"Step", "Status", "Began (UTC)", "Duration", "Node", "By", "Result"}}
	firstDay := r.Steps[0].Began.UTC().Format(time.DateOnly) + " "
	for _, s := range r.Steps {
		took, by := none, s.By
		if !s.Ended.IsZero() {
			took = formatPrecise(max(0, s.Ended.Sub(s.Began)))
		}
		if s.Reason != "" {
			by += " (" + s.Reason + ")"
		}
		if s.Back == back {
			name := fmt.Sprintf("%d. %s", s.Step, s.Title)
			began := strings.TrimPrefix(s.Began.UTC().Format(time.DateTime), firstDay)
			t.add(name, string(s.Status), began, took, s.Node, orDash(by), orDash(s.Text))
		}
	}
	if len(t.Rows) == 0 {
		return section{Title: title, Text: []string{"It has not begun."}}
	}
	return section{Title: title, Table: t}
}

func (r *PlaybookReport) servicesSection() section {
	t := &table{Caption: "Services", Head: []string{"Service", "Recovery", "Recovery on the way back", "Requests", "Failed"}}
	measured := func(d time.Duration) string {
		if d == 0 {
			return none
		}
		return formatPrecise(d)
	}
	for _, s := range r.Services {
		requests, failed := none, none
		if i := slices.IndexFunc(r.Profiles, func(p ProfileImpact) bool { return p.Profile == string(s.Service) }); i >= 0 {
			requests, failed = fmt.Sprint(r.Profiles[i].Requests), fmt.Sprint(r.Profiles[i].Failed)
		}
		t.add(string(s.Service), measured(s.Out), measured(s.Back), requests, failed)
	}
	return section{Title: "Services", Table: t, Text: []string{
		"Recovery is the time from a service's first step until its clients were served at the destination. It includes " +
			"a pause and, without gateways, the TTL. Requests are counted from the start of the run.",
	}}
}
