package drill

import (
	"bytes"
	"cmp"
	_ "embed"
	"encoding/json"
	"fmt"
	"html/template"
	"slices"
	"strings"
	"unicode"
)

// document is the text of a report before it is rendered as Markdown or HTML.
// Its texts are plain; the renderer escapes them.
type document struct {
	Title   string
	Verdict Verdict
	// Cover holds the tables that precede the summary on the first page.
	Cover []*table
	// Lead holds the paragraphs of the summary that opens the report.
	Lead     []string
	Sections []section
}

// section is a titled part of a report. Text, Plot and Table are optional.
type section struct {
	Title string
	Text  []string
	Plot  *plot
	Table *table
}

// table is a table in a report. A row may have fewer cells than the header.
type table struct {
	Caption string
	Head    []string
	Rows    [][]string
}

func (t *table) add(cells ...string) { t.Rows = append(t.Rows, cells) }

// dropColumns removes the columns [from:to]. All rows must have them.
func (t *table) dropColumns(from, to int) {
	t.Head = slices.Delete(t.Head, from, to)
	for i, row := range t.Rows {
		t.Rows[i] = slices.Delete(row, from, to)
	}
}

// none stands for an unknown value.
const none = "–"

func orDash(s string) string {
	return cmp.Or(s, none)
}

func (r *Report) document() document {
	d := document{Title: "Drill " + r.Spec.ID, Verdict: r.Verdict, Lead: r.lead()}
	d.Cover = slices.DeleteFunc([]*table{r.factsTable(), r.targetsTable()}, func(t *table) bool { return len(t.Rows) == 0 })
	marks := plotMarks([]namedMoment{{"applied", r.LastApplied}, {"detected", r.Detection.Last}, {"restored", r.FirstRestored}})
	d.Sections = []section{
		r.hypothesisSection(), r.profilesSection(), r.changesSection(), r.scalingSection(), r.timesSection(),
		r.detectionSection(), r.nodesSection(), sharesSection(r.Shares, r.Spec.Context.DNSOnly),
		answersSection(r.Answers, marks),
	}
	if !r.Spec.Context.DNSOnly {
		d.Sections = append(d.Sections, arrivalsSection(r.Arrivals, marks),
			r.lateSection(), r.failuresSection(), r.comparisonSection(), latencySection(r.Latency))
	}
	d.Sections = append(d.Sections, eventsSection("Events", r.Events, r.Decided.At), r.notesSection())
	d.Sections = slices.DeleteFunc(d.Sections, func(s section) bool { return s.Title == "" })
	return d
}

// Render returns the report as markdown, html or json.
func (r *Report) Render(format string) (contentType string, body []byte, err error) {
	shown := *r
	shown.Spec.Signals = r.Spec.Signals.public()
	return render(&shown, format)
}

func render(report interface{ document() document }, format string) (contentType string, body []byte, err error) {
	switch format {
	case "markdown":
		return "text/markdown; charset=utf-8", report.document().markdown(), nil
	case "html":
		body, err = report.document().html()
		return "text/html; charset=utf-8", body, err
	}
	body, err = json.Marshal(report)
	return "application/json", body, err
}

//go:embed templates/report.html
var reportTemplate string

// html returns the report as a self-contained page without scripts or external resources.
func (d document) html() ([]byte, error) {
	t := template.Must(template.New("report").Parse(reportTemplate))
	var b bytes.Buffer
	if err := t.Execute(&b, d); err != nil {
		return nil, fmt.Errorf("writing report: %w", err)
	}
	return b.Bytes(), nil
}

// markdown returns the report as CommonMark with tables. User-supplied text is escaped so that it
// cannot inject markup.
func (d document) markdown() []byte {
	var b strings.Builder
	fmt.Fprintf(&b, "# %s\n", escapeMarkdown(d.Title))
	for _, t := range d.Cover {
		t.markdown(&b)
	}
	for _, p := range d.Lead {
		fmt.Fprintf(&b, "\n%s\n", escapeMarkdown(p))
	}
	for _, s := range d.Sections {
		s.markdown(&b)
	}
	return []byte(b.String())
}

func (s section) markdown(b *strings.Builder) {
	fmt.Fprintf(b, "\n## %s\n", escapeMarkdown(s.Title))
	for _, p := range s.Text {
		fmt.Fprintf(b, "\n%s\n", escapeMarkdown(p))
	}
	if s.Plot != nil {
		fmt.Fprintf(b, "\n%s", s.Plot.sparklines())
	}
	if s.Table != nil && len(s.Table.Rows) > 0 {
		s.Table.markdown(b)
	}
}

func (t *table) markdown(b *strings.Builder) {
	b.WriteString("\n")
	writeRow(b, t.Head)
	b.WriteString("|" + strings.Repeat(" --- |", len(t.Head)) + "\n")
	for _, cells := range t.Rows {
		writeRow(b, cells)
	}
}

func writeRow(b *strings.Builder, cells []string) {
	b.WriteString("|")
	for _, c := range cells {
		fmt.Fprintf(b, " %s |", escapeMarkdown(c))
	}
	b.WriteString("\n")
}

// escapeMarkdown makes s render as literal inline text in CommonMark and its common extensions. It
// disables emphasis, links, autolinks, mentions, tables and raw HTML.
func escapeMarkdown(s string) string {
	var b strings.Builder
	for _, r := range singleLine(s) {
		if strings.ContainsRune("\\`*_{}[]<>#+!|&~@$^", r) {
			b.WriteByte('\\')
		}
		b.WriteRune(r)
	}
	return strings.NewReplacer("://", `\://`, "www.", `www\.`, "WWW.", `WWW\.`).Replace(b.String())
}

// sparklineWidth is the width of a Markdown plot, in characters.
const sparklineWidth = 60

// sparklines draws the plot with block characters in a code block.
func (p *plot) sparklines() string {
	var b strings.Builder
	s := p.scale()
	fmt.Fprintf(&b, "    %s, from 0 %% to 100 %%, over %s from %s to %s\n\n", p.Y, p.X, formatNumber(s.low), formatNumber(s.high))
	width := 0
	for _, l := range p.Lines {
		width = max(width, len(l.Name))
	}
	for _, l := range p.Lines {
		fmt.Fprintf(&b, "    %-*s %s\n", width, l.Name, l.sparkline())
	}
	return b.String()
}

// sparkline draws the curve with block characters, leaving unknown values blank.
func (c curve) sparkline() string {
	levels := []rune(" ▁▂▃▄▅▆▇█")
	var out []rune
	for _, i := range spreadIndexes(len(c.Points), sparklineWidth) {
		level := 0
		if pt := c.Points[i]; pt.Known {
			level = max(1, min(8, int(pt.Y*8+.5)))
		}
		out = append(out, levels[level])
	}
	return string(out)
}

// maxText is the maximum length of the text of a Mark or Reading, in bytes.
const maxText = 512

// singleLine replaces invalid UTF-8, and turns unprintable characters into spaces.
func singleLine(s string) string {
	return strings.Map(func(r rune) rune {
		if unprintable(r) {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(s, "\ufffd"))
}

// shortLine is like singleLine, but also truncates to maxText bytes.
func shortLine(s string) string {
	s = singleLine(s)
	if len(s) <= maxText {
		return s
	}
	return strings.ToValidUTF8(s[:maxText-len("…")], "") + "…"
}

// unprintable reports whether r is a control character, line separator or bidirectional control.
// These could be used to spoof a name.
func unprintable(r rune) bool {
	return unicode.IsControl(r) || r == '\u2028' || r == '\u2029' || unicode.Is(unicode.Bidi_Control, r)
}
