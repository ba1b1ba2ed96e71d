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
	"meridian/configs"
	"meridian/internal/autoscale"
	"meridian/internal/text/calendar"
	"meridian/internal/text/textfile"
)

// maxMeasurements is the most octets of a table of measurements.
const maxMeasurements = 64 << 20

// simulation has the flags of meridian autoscale simulate.
type simulation struct {
	metrics, setting, location, dateOrder string
	units                                 int
}

func newAutoscaleSimulate(a *adminAccess) *cobra.Command {
	s := &simulation{}
	cmd := &cobra.Command{
		Use:   "simulate FILE --metrics CSV",
		Short: "Play past load against the autoscale setting of a service document",
		Long: "Shows when a setting would have changed the number of units, and why. No node is\n" +
			"asked or changed.\n\n" +
			"The table has a line for each time, with the columns time, the metrics that the\n" +
			"rules compare (for prometheus: the query), each with the value of one unit, and\n" +
			"units, how many ran then (default: as many as at the beginning). Columns are\n" +
			"separated by comma, semicolon or tab; times without an offset are UTC.\n\n" +
			"All units together have the same load whatever their number is: with twice as many,\n" +
			"each has half of it. New units help at once.",
		Example: "  meridian autoscale simulate service.yaml --metrics monday.csv\n" +
			"  meridian autoscale simulate service.yaml --metrics monday.csv --location \"West US 2\" -o json",
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return s.run(cmd, a, args[0]) },
	}
	f := cmd.Flags()
	f.StringVar(&s.metrics, "metrics", "", "table with the measured load")
	f.StringVar(&s.setting, "setting", "", "name of the setting, if the document has several")
	f.StringVar(&s.location, "location", "", "location whose setting is played")
	f.IntVar(&s.units, "units", 0, "units at the beginning (default: those of the table, else the default of the profile)")
	f.StringVar(&s.dateOrder, "date-order", "", "order of day, month and year in dates such as 01/02/2026: dmy, mdy or ymd")
	_ = cmd.MarkFlagRequired("metrics")
	return cmd
}

// simulated is the result of a simulation.
type simulated struct {
	Setting string          `json:"setting"`
	From    time.Time       `json:"from"`
	To      time.Time       `json:"to"`
	Units   int             `json:"units"`   // at the beginning
	Least   int             `json:"least"`   // fewest units at any time
	Most    int             `json:"most"`    // most units at any time
	Average float64         `json:"average"` // number of units
	Changes []simulatedStep `json:"changes"`
}

// simulatedStep is a change of the number of units.
type simulatedStep struct {
	At      time.Time `json:"at"`
	From    int       `json:"from"`
	To      int       `json:"to"`
	Profile string    `json:"profile"`
	Why     string    `json:"why"`
}

func (s *simulation) run(cmd *cobra.Command, a *adminAccess, file string) error {
	if err := a.check(); err != nil {
		return err
	}
	setting, err := s.find(cmd.ErrOrStderr(), file)
	if err != nil {
		return err
	}
	load, err := s.read(cmd.ErrOrStderr(), setting)
	if err != nil {
		return err
	}
	if s.units < 0 || s.units > autoscale.MaxUnits {
		return fmt.Errorf("--units %d: want 1 .. %d", s.units, autoscale.MaxUnits)
	}
	units := cmp.Or(s.units, load[0].Units)
	if p := setting.Active(load[0].At); units == 0 && p != nil {
		units = p.Default
	}
	played, err := autoscale.Play(setting, load, max(units, 1))
	if err != nil {
		return fmt.Errorf("%s: %w", s.metrics, err)
	}
	result := summarize(setting.Name, played)
	return a.show(cmd.OutOrStdout(), result, func(w io.Writer) { writeSimulated(w, result, played) })
}

// read returns the measurements of the table, and writes its warnings to w.
func (s *simulation) read(w io.Writer, setting *autoscale.Setting) ([]autoscale.Measurement, error) {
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

// find returns the setting to play. What is wrong with the settings of the document
// but does not keep them from being used is written to w.
func (s *simulation) find(w io.Writer, file string) (*autoscale.Setting, error) {
	bundle, err := configs.LoadBundle(file)
	if err != nil {
		return nil, err
	}
	service, err := bundle.Compile(configs.Options{})
	if err != nil {
		return nil, err
	}
	warnings := slices.DeleteFunc(slices.Clone(service.Warnings), func(p configs.Problem) bool { return !strings.HasPrefix(p.Path, "autoscale") })
	if err := warnings.Print(w); err != nil {
		return nil, err
	}
	return s.choose(service)
}

// choose returns the only setting that the flags leave.
func (s *simulation) choose(service *configs.Service) (*autoscale.Setting, error) {
	var found *autoscale.Setting
	var names, places []string // of settings that could have been chosen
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
		return nil, errors.New("no location has an autoscale setting: want one under autoscale in the service document")
	case len(names) == 0:
		return nil, fmt.Errorf("location %q has no autoscale setting: want one of %s", s.location, strings.Join(places, ", "))
	case found == nil:
		return nil, fmt.Errorf("setting %q: want one of %s", s.setting, strings.Join(names, ", "))
	case s.setting == "" && len(names) > 1:
		return nil, fmt.Errorf("several autoscale settings: want --setting with one of %s", strings.Join(names, ", "))
	}
	return found, nil
}

func summarize(name string, p *autoscale.Playback) *simulated {
	out := &simulated{Setting: name, From: p.From, To: p.To, Units: p.Units, Least: p.Units, Most: p.Units, Changes: []simulatedStep{}}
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

func writeSimulated(w io.Writer, s *simulated, p *autoscale.Playback) {
	say(w, "%s, %s to %s: %s, %d to %s, %.1f on average", s.Setting, moment(&s.From), moment(&s.To),
		api.Counted(len(s.Changes), "change"), s.Least, api.Counted(s.Most, "unit"), s.Average)
	fmt.Fprintln(w)
	drawUnits(w, s, p)
	if len(s.Changes) == 0 {
		return
	}
	fmt.Fprintln(w)
	tableOf(w, []any{"TIME", "UNITS", "PROFILE", "BECAUSE"}, s.Changes, func(c *simulatedStep) []any {
		_, why, _ := strings.Cut(c.Why, ": ")
		return []any{moment(&c.At), fmt.Sprintf("%d -> %d", c.From, c.To), c.Profile, why}
	})
}

// Size of the drawing, which fits a terminal of 80 columns.
const (
	drawnColumns = 72
	drawnRows    = 10
)

// drawUnits draws the number of units over time: the most in each column's part of
// it.
func drawUnits(w io.Writer, s *simulated, p *autoscale.Playback) {
	part := p.To.Sub(p.From) / drawnColumns
	each := (s.Most + drawnRows - 1) / drawnRows // units that a row stands for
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
