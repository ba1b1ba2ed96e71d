package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"meridian/admin/api"
	"meridian/cmd/meridian/output"
	"meridian/configs"
	"meridian/configs/yamldoc"
	"meridian/internal/autoscale"
	"meridian/internal/text/calendar"
	"meridian/internal/text/textfile"
)

// maxMeasurements is the size limit of the metrics file, in bytes.
const maxMeasurements = 64 << 20

// simulation holds the flags of "autoscale simulate".
type simulation struct {
	metrics, setting, location, dateOrder string
	units                                 int
}

func newAutoscaleSimulate(a *globalFlags) *cobra.Command {
	s := &simulation{}
	cmd := command("simulate FILE --metrics CSV")
	cmd.RunE = func(cmd *cobra.Command, args []string) error { return s.run(cmd, a, args[0]) }
	f := cmd.Flags()
	f.StringVar(&s.metrics, "metrics", "", "CSV file with the recorded load")
	f.StringVar(&s.setting, "setting", "", "name of the autoscale setting to use, if the document has several")
	f.StringVar(&s.location, "location", "", "use the autoscale setting of this location")
	f.IntVar(&s.units, "units", 0, "initial number of units (default: from the metrics file, or else the autoscale profile's default)")
	f.StringVar(&s.dateOrder, "date-order", "", "order of day, month and year in dates such as 01/02/2026: dmy, mdy or ymd")
	_ = cmd.MarkFlagRequired("metrics")
	return cmd
}

// simulationResult is the output of "autoscale simulate".
type simulationResult struct {
	Setting string          `json:"setting"`
	From    time.Time       `json:"from"`
	To      time.Time       `json:"to"`
	Units   int             `json:"units"`   // initial number of units
	Least   int             `json:"least"`   // lowest number of units
	Most    int             `json:"most"`    // highest number of units
	Average float64         `json:"average"` // time-weighted number of units
	Changes []simulatedStep `json:"changes"`
}

// simulatedStep is one change in the number of units.
type simulatedStep struct {
	At      time.Time `json:"at"`
	From    int       `json:"from"`
	To      int       `json:"to"`
	Profile string    `json:"profile"`
	Why     string    `json:"why"`
}

func (s *simulation) run(cmd *cobra.Command, a *globalFlags, file string) error {
	setting, err := s.loadSetting(cmd.ErrOrStderr(), file)
	if err != nil {
		return err
	}
	load, err := s.readMetrics(cmd.ErrOrStderr(), setting)
	if err != nil {
		return err
	}
	if s.units < 0 || s.units > autoscale.MaxUnits {
		return fmt.Errorf("--units %d: must be between 1 and %d", s.units, autoscale.MaxUnits)
	}
	units := cmp.Or(s.units, load[0].Units)
	if p := setting.Active(load[0].At); units == 0 && p != nil {
		units = p.Default
	}
	played, err := autoscale.Simulate(setting, load, max(units, 1))
	if err != nil {
		return fmt.Errorf("%s: %w", s.metrics, err)
	}
	result := summarize(setting.Name, played)
	return a.show(cmd.OutOrStdout(), result, func(w io.Writer) { writeSimulated(w, result, played) })
}

// readMetrics parses the metrics file, and writes any warnings to w.
func (s *simulation) readMetrics(w io.Writer, setting *autoscale.Setting) ([]autoscale.Measurement, error) {
	order := calendar.DateOrder(strings.ToLower(s.dateOrder))
	if order != "" && !slices.Contains(calendar.DateOrders(), order) {
		return nil, fmt.Errorf("--date-order %q: must be dmy, mdy or ymd", s.dateOrder)
	}
	text, err := textfile.ReadGiven(s.metrics, maxMeasurements)
	if err != nil {
		return nil, fmt.Errorf("reading measurements: %w", err)
	}
	load, warnings, err := autoscale.ReadMeasurements(text, setting.Measures(), order)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.metrics, err)
	}
	for _, warning := range warnings {
		fmt.Fprintf(w, "warning: %s: %v\n", s.metrics, warning)
	}
	return load, nil
}

// loadSetting returns the autoscale setting to simulate. It writes the document's
// autoscale warnings to w.
func (s *simulation) loadSetting(w io.Writer, file string) (*autoscale.Setting, error) {
	bundle, err := configs.LoadBundle(file)
	if err != nil {
		return nil, err
	}
	service, err := bundle.Compile(configs.Options{})
	if err != nil {
		return nil, err
	}
	warnings := slices.DeleteFunc(slices.Clone(service.Warnings), func(p yamldoc.Problem) bool { return !strings.HasPrefix(p.Path, "autoscale") })
	if err := warnings.Print(w); err != nil {
		return nil, err
	}
	return s.selectSetting(service)
}

// selectSetting returns the setting that --setting and --location select. It fails
// unless exactly one matches.
func (s *simulation) selectSetting(service *configs.Service) (*autoscale.Setting, error) {
	var found *autoscale.Setting
	var names, places []string // candidates, for error messages
	id, named := service.Names.Find(s.location)
	for _, region := range service.Regions {
		covering := service.Autoscale[region.Name]
		if covering == nil {
			continue
		}
		places = append(places, strconv.Quote(region.Display))
		if s.location != "" && (!named || region.Name != id) {
			continue
		}
		if name := strconv.Quote(covering.Setting.Name); !slices.Contains(names, name) {
			names = append(names, name)
		}
		if found == nil && (s.setting == "" || strings.EqualFold(s.setting, covering.Setting.Name)) {
			found = &covering.Setting
		}
	}
	switch {
	case len(places) == 0:
		return nil, errors.New("no location has an autoscale setting; add one under \"autoscale\" in the service document")
	case len(names) == 0:
		return nil, fmt.Errorf("location %q has no autoscale setting; locations with a setting are %s", s.location, strings.Join(places, ", "))
	case found == nil:
		return nil, fmt.Errorf("unknown autoscale setting %q; known settings are %s", s.setting, strings.Join(names, ", "))
	case s.setting == "" && len(names) > 1:
		return nil, fmt.Errorf("the document has several autoscale settings; use --setting to choose one of %s", strings.Join(names, ", "))
	}
	return found, nil
}

func summarize(name string, p *autoscale.Simulation) *simulationResult {
	out := &simulationResult{Setting: name, From: p.From, To: p.To, Units: p.Units, Least: p.Units, Most: p.Units, Changes: []simulatedStep{}}
	since, unitTime := p.From, 0.0
	for _, s := range p.Steps {
		out.Changes = append(out.Changes, simulatedStep(s))
		out.Least, out.Most = min(out.Least, s.To), max(out.Most, s.To)
		unitTime += float64(s.From) * s.At.Sub(since).Seconds()
		since = s.At
	}
	unitTime += float64(p.At(p.To)) * p.To.Sub(since).Seconds()
	out.Average = unitTime / p.To.Sub(p.From).Seconds()
	return out
}

func writeSimulated(w io.Writer, s *simulationResult, p *autoscale.Simulation) {
	output.Line(w, "%s, %s to %s: %s, %d to %s, %.1f on average", s.Setting, formatTime(&s.From), formatTime(&s.To),
		api.Counted(len(s.Changes), "change"), s.Least, api.Counted(s.Most, "unit"), s.Average)
	fmt.Fprintln(w)
	drawUnits(w, s, p)
	if len(s.Changes) == 0 {
		return
	}
	fmt.Fprintln(w)
	output.Table(w, []any{"TIME", "UNITS", "PROFILE", "BECAUSE"}, s.Changes, func(c *simulatedStep) []any {
		_, why, _ := strings.Cut(c.Why, ": ")
		return []any{formatTime(&c.At), fmt.Sprintf("%d -> %d", c.From, c.To), c.Profile, why}
	})
}

// Size of the chart, chosen to fit an 80-column terminal.
const (
	drawnColumns = 72
	drawnRows    = 10
)

// drawUnits draws a bar chart of the number of units over time. Each column shows the
// highest number in its time slice.
func drawUnits(w io.Writer, s *simulationResult, p *autoscale.Simulation) {
	part := p.To.Sub(p.From) / drawnColumns
	each := (s.Most + drawnRows - 1) / drawnRows // units per row
	var columns [drawnColumns]int
	for i := range columns {
		from := p.From.Add(time.Duration(i) * part)
		columns[i] = p.At(from)
		for _, step := range p.Steps {
			if step.At.After(from) && step.At.Before(from.Add(part)) {
				columns[i] = max(columns[i], step.To)
			}
		}
	}
	for row := (s.Most + each - 1) / each * each; row > 0; row -= each {
		line := ""
		for _, n := range columns {
			if n > row-each {
				line += "#"
			} else {
				line += " "
			}
		}
		fmt.Fprintf(w, "%4d |%s\n", row, strings.TrimRight(line, " "))
	}
	layout := "15:04Z"
	if p.To.Sub(p.From) > 24*time.Hour {
		layout = "2006-01-02"
	}
	fmt.Fprintf(w, "     +%s\n      %-*s%s\n", strings.Repeat("-", drawnColumns), drawnColumns-len(layout), p.From.Format(layout), p.To.Format(layout))
}
