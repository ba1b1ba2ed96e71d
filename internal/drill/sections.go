package drill

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// lead is the summary at the beginning of a report.
func (r *Report) lead() []string {
	s := r.Spec
	out := []string{
		fmt.Sprintf("%s was taken out of service for a drill in %s mode: %s of its clients, for %s.",
			s.Location.Label(), s.Mode, percent(s.Portion()), duration(s.For)),
		r.Outcome.sentence(),
		"Result: " + r.Verdict.Label() + ".",
		r.Late.sentence(s.Mode),
		r.Detection.sentence(s.Mode),
	}
	if s.Context.DNSOnly {
		out[3] = "Clients do not pass through Meridian, so their requests are not counted."
	} else if len(r.Incomplete) > 0 {
		out = slices.Insert(out, 3, "Some requests were not counted, so more may have failed than this report shows: "+strings.Join(r.Incomplete, "; ")+".")
	}
	if worse := r.Regressions(); len(worse) > 0 {
		out = slices.Insert(out, 3, "Clients were affected: "+strings.Join(worse, "; ")+".")
	}
	if stayed := r.stayedText(); stayed != "" {
		out = slices.Insert(out, 3, stayed+".")
	}
	if r.Clients != nil {
		out = slices.Insert(out, 3, r.Clients.sentence())
	}
	if s.Profile != "" {
		out[0] = fmt.Sprintf("For profile %s only, %s", s.Profile, out[0])
	}
	if s.Force {
		out[1] += " It was started with --force, which overrides failed prechecks."
	}
	return out
}

func (o Outcome) sentence() string {
	switch {
	case o.State == Running:
		return "The drill is still running, so the figures are preliminary."
	case o.Cause == Expired && o.State == Ended:
		return "The drill ran for its full duration and ended automatically on every node."
	case o.Cause == Expired:
		return "The drill has expired, but " + o.Text + "."
	}
	out := fmt.Sprintf("The drill ended early: %s", o.Cause)
	if o.By != "" {
		out += " by " + o.By
	}
	if o.Text != "" {
		out += ", " + o.Text
	}
	if o.At > 0 {
		out += ", at " + o.At.String()
	}
	return out + "."
}

// sentence describes the requests that reached the location after it was disabled. It also says how
// many would have failed in a real outage.
func (l Late) sentence(m Mode) string {
	if !l.Known {
		return "The number of late requests is unknown, because " + l.How + "."
	}
	out := fmt.Sprintf("Relayed %s%s, which would have failed in a real loss of the location.",
		count(l.Relayed, "request"), fromNetworks(l.Networks, l.More))
	if m != Drain || l.Refused > 0 {
		out = fmt.Sprintf("Refused %s%s, which clients saw as errors. %s",
			count(l.Refused, "request"), fromNetworks(l.RefusedNetworks, l.More), out)
	}
	return out
}

func fromNetworks(n int, more bool) string {
	if n == 0 {
		return ""
	}
	if more {
		return " from at least " + count(n, "network")
	}
	return " from " + count(n, "network")
}

// count formats a number with a singular or plural noun, such as "1 request" or "2 requests".
func count[N int | uint64](n N, thing string) string {
	if n != 1 {
		thing += "s"
	}
	return fmt.Sprintf("%d %s", n, thing)
}

func (r *Report) hypothesisSection() section {
	s := section{Title: "Limits"}
	if len(r.Clauses) == 0 {
		s.Text = []string{"No limits were set, so the drill can neither pass nor fail."}
		return s
	}
	s.Table = &table{Caption: "Claims and measurements", Head: []string{"Claim", "Result", "Measured", "Why not measurable", "Method"}}
	for _, c := range r.Clauses {
		s.Table.add(c.Claim, string(c.Verdict), orDash(c.Measured), orDash(c.Why), c.How)
	}
	return s
}

type namedMoment struct {
	name string
	at   Moment
}

func (r *Report) timesSection() section {
	return timesSection("Timeline of the drill", []namedMoment{
		{"Started", r.Decided},
		{"First node applied", r.FirstApplied},
		{"Last node applied", r.LastApplied},
		{"First node detected the outage", r.Detection.First},
		{"Last node detected the outage", r.Detection.everywhere()},
		{"First changed DNS answer", r.FirstChanged},
		{"Last DNS answer with the location", r.LastOld},
		{"First node restored", r.FirstRestored},
		{"Last node restored", r.LastRestored},
		{"Location up again", r.Detection.Recovered},
	})
}

func timesSection(caption string, moments []namedMoment) section {
	t := &table{Caption: caption, Head: []string{"Event", "At (UTC)", "Since the start", "Node", "How it was measured"}}
	for _, m := range moments {
		if m.at == (Moment{}) { // the event does not occur in this drill's mode
			continue
		}
		if !m.at.Known {
			t.add(m.name, none, none, none, m.at.How)
			continue
		}
		t.add(m.name, m.at.At.String(), formatPrecise(m.at.After), orDash(m.at.Node), m.at.How)
	}
	return section{Title: "Times", Table: t}
}

func (r *Report) nodesSection() section {
	t := &table{Caption: "Nodes", Head: []string{"Node", "Location", "Applied after", "Restored after", "Samples", "Sample interval", "Clock uncertainty", "Restarts"}}
	for _, n := range r.Nodes {
		t.add(n.Node, n.Location.Label(), n.Applied.after(), n.Lifted.after(), fmt.Sprint(n.Samples), duration(n.Step), duration(n.Uncertainty), fmt.Sprint(n.Gaps))
	}
	return section{Title: "Nodes", Table: t, Text: []string{"Each node's times are corrected for its clock offset, as measured by the node that collected the logs."}}
}

func (m Moment) after() string {
	if !m.Known {
		return none
	}
	return formatPrecise(m.After)
}

func sharesSection(shares []Shares, dnsOnly bool) section {
	t := &table{Caption: "Share of each location", Head: []string{
		"Location", "Answers before", "during", "after", "Requests before", "during", "after",
	}}
	for _, s := range shares {
		row := []string{s.Location.Label()}
		for _, p := range append(s.Answers[:], s.Arrivals[:]...) {
			row = append(row, p.String())
		}
		t.add(row...)
	}
	if dnsOnly {
		t.dropColumns(4, 7)
		return section{Title: "DNS answers by location", Table: t}
	}
	return section{Title: "DNS answers and requests by location", Table: t}
}

// String formats the fraction, for example as "12.5 % (5 of 40)".
func (p Part) String() string {
	if p.Of == 0 {
		return none
	}
	return fmt.Sprintf("%s (%d of %d)", p.percent(), p.N, p.Of)
}

func (p Part) percent() string {
	if share, ok := p.Share(); ok {
		return percent(share)
	}
	return none
}

func (r *Report) failuresSection() section {
	f := r.Failures
	s := section{Title: "Errors that clients saw", Text: []string{"Method: " + f.How + "."}}
	s.Table = &table{Caption: "Failed requests", Head: []string{"Counted by", "Requests", "Errors", "Refused by the drill", "Failed", "Rate"}}
	if f.Known {
		s.Table.add("gateways", fmt.Sprint(f.Requests), fmt.Sprint(f.Errors), fmt.Sprint(f.Refused),
			fmt.Sprint(f.Failed()), Part{f.Failed(), f.Requests}.percent())
	}
	return s
}

const comparisonMethod = "counted by the gateways during the drill, and compared with up to 5 min before it"

// comparisonSection returns the report section that compares the request counts during and before
// the drill. The section is empty if nothing was compared.
func (r *Report) comparisonSection() section {
	if len(r.Comparisons) == 0 {
		return section{}
	}
	t := &table{Caption: "Expected and counted requests", Head: []string{"Requests", "Location", "Expected", "Counted", "Clearly worse"}}
	for _, c := range r.Comparisons {
		worse := "no"
		if c.Worse {
			worse = "yes"
		}
		t.add(string(c.Measure), cmp.Or(c.Location.Label(), "all"), fmt.Sprint(c.Expected), fmt.Sprint(c.Counted), worse)
	}
	return section{Title: "Comparison with the time before the drill", Table: t, Text: []string{"Method: " + comparisonMethod + "."}}
}

func latencySection(phases []Phase) section {
	t := &table{Caption: "Response time", Head: []string{"Phase", "Requests", "p50", "p99", "How it was measured"}}
	for _, p := range phases {
		t.add(p.Name, fmt.Sprint(p.Requests), p.P50.String(), p.P99.String(), p.How)
	}
	return section{Title: "Latency", Table: t}
}

func eventsSection(title string, events []Event, start Stamp) section {
	t := &table{Caption: title, Head: []string{"At (UTC)", "Since the start", "Node", "Event", "Location", "By", "Text"}}
	for _, e := range events {
		what := string(e.Kind)
		if e.Cause != "" {
			what += ": " + e.Cause.Label()
		}
		t.add(e.At.String(), formatPrecise(e.At.Since(start)), e.Node, strings.ReplaceAll(what, "_", " "), orDash(e.Location.Label()), orDash(e.By), orDash(e.Text))
	}
	return section{Title: title, Table: t}
}

func (r *Report) notesSection() section {
	s := section{Title: "Limitations", Text: r.Notes}
	if len(s.Text) == 0 {
		s.Text = []string{"There are no known limitations."}
	}
	s.Text = append(s.Text, fmt.Sprintf("The points in the charts are %s apart. Each point uses the latest sample taken at or before its time.",
		duration(max(r.Answers.Step, time.Second))))
	return s
}

// lateSection describes the clients that still sent requests although the
// location was disabled.
func (r *Report) lateSection() section {
	l := r.Late
	s := section{Title: "Late requests by age", Text: []string{l.sentence(r.Spec.Mode)}}
	if !l.Known {
		return s
	}
	s.Text = append(s.Text, "Method: "+l.How+".")
	s.Table = &table{Caption: "Age of late requests", Head: []string{"Figure", "Value"}}
	s.Table.add("Late requests", fmt.Sprint(l.N))
	s.Table.add("t50", l.T50.String())
	s.Table.add("t95", l.T95.String())
	s.Table.add("t99", l.T99.String())
	s.Table.add("Relayed", fmt.Sprint(l.Relayed))
	s.Table.add("Refused", fmt.Sprint(l.Refused))
	if len(l.Ages) > 1 {
		s.Plot = l.plot()
	}
	return s
}

// plot draws the cumulative distribution of the late requests' arrival times.
func (l Late) plot() *plot {
	p := &plot{Title: "Cumulative share of late requests, by age", X: "seconds since the location was taken out of service", Y: "share of late requests"}
	xy := []point{{0, 0, true}}
	for _, a := range l.Ages {
		xy = append(xy, point{a.Seconds, float64(a.N) / float64(l.N), true})
	}
	p.Lines = []curve{{Name: "late requests", Points: xy}}
	return p
}

func answersSection(c Curves, marks []plotMark) section {
	return curvesSection("DNS answers over time", "share of answers", c, marks)
}

func arrivalsSection(c Curves, marks []plotMark) section {
	return curvesSection("Gateway requests over time", "share of requests", c, marks)
}

// curvesSection returns a report section with a chart of each location's share of the counts over
// time. y is the label of the Y axis.
func curvesSection(title, y string, c Curves, marks []plotMark) section {
	s := section{Title: title, Text: []string{"Method: " + c.How + "."}}
	if len(c.Locations) == 0 {
		s.Text = append(s.Text, "Nothing was counted.")
		return s
	}
	s.Plot = &plot{Title: title, X: "seconds since the start", Y: y}
	for i, name := range c.Locations {
		line := curve{Name: name.Label()}
		for j, at := range c.At {
			share, ok := c.Share(i, j)
			line.Points = append(line.Points, point{at.Seconds(), share, ok})
		}
		s.Plot.Lines = append(s.Plot.Lines, line)
	}
	s.Plot.Marks = marks
	return s
}

// plotMarks returns the events to mark in a chart.
func plotMarks(moments []namedMoment) (out []plotMark) {
	for _, m := range moments {
		if m.at.Known {
			out = append(out, plotMark{Name: m.name, At: m.at.After.Seconds()})
		}
	}
	return out
}

// percent formats a fraction as a percentage with three significant digits, such as "0.125 %".
func percent(share float64) string {
	return strconv.FormatFloat(round3(share*100), 'f', -1, 64) + " %"
}

// round3 rounds to three significant digits.
func round3(v float64) float64 {
	if v == 0 || math.IsInf(v, 0) || math.IsNaN(v) {
		return v
	}
	scale := math.Pow(10, 2-math.Floor(math.Log10(math.Abs(v))))
	return math.Round(v*scale) / scale
}

// seconds formats a duration of v seconds, such as "850 ms", "1.25 s" or "2 min 5 s".
func seconds(v float64) string {
	switch {
	case math.Abs(v) < 1:
		return strconv.FormatFloat(round3(v*1000), 'f', -1, 64) + " ms"
	case math.Abs(v) < 100:
		return strconv.FormatFloat(round3(v), 'f', -1, 64) + " s"
	}
	return formatLong(time.Duration(v * float64(time.Second)))
}

// formatLong formats a duration of more than a minute, rounded to seconds.
func formatLong(d time.Duration) string {
	d = d.Round(time.Second)
	h, m, s := d/time.Hour, d%time.Hour/time.Minute, d%time.Minute/time.Second
	out := fmt.Sprintf("%d min", m)
	if h != 0 {
		out = fmt.Sprintf("%d h %s", h, out)
	}
	if s != 0 {
		out += fmt.Sprintf(" %d s", s)
	}
	return out
}

// formatPrecise formats a duration to the millisecond, such as "20 ms", "40.5 s" or "2 min 0.03 s".
func formatPrecise(d time.Duration) string {
	sign := ""
	if d < 0 {
		sign, d = "-", -d
	}
	if d < time.Second {
		return sign + seconds(d.Seconds())
	}
	out := sign
	if d >= time.Minute {
		out += fmt.Sprintf("%d min ", d/time.Minute)
	}
	return out + strconv.FormatFloat(float64((d%time.Minute).Round(time.Millisecond).Milliseconds())/1000, 'f', -1, 64) + " s"
}

func duration(d time.Duration) string { return seconds(d.Seconds()) }

// String describes the quantile: "over 1 s, at most 2 s".
func (q Quantile) String() string {
	switch {
	case q.N == 0:
		return "nothing measured"
	case q.Open:
		return "over " + seconds(q.Low)
	case q.Low == q.High:
		return seconds(q.High)
	case q.Low == 0:
		return "at most " + seconds(q.High)
	}
	return "over " + seconds(q.Low) + ", at most " + seconds(q.High)
}
