package drill

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"strings"
)

// plot is a line chart whose Y axis ranges from 0 to 1.
type plot struct {
	Title, X, Y string
	Lines       []curve
	Marks       []plotMark
}

// curve is one line of a plot.
type curve struct {
	Name   string
	Points []point // sorted by X
}

// point is a data point of a curve. It is drawn only if Known is set.
type point struct {
	X, Y  float64
	Known bool
}

// plotMark is an event, drawn as a vertical line.
type plotMark struct {
	Name string
	At   float64
}

// Size and margins of a chart, in SVG user units.
const (
	plotWidth, plotHeight = 720, 300
	padLeft, padRight     = 56, 16
	padTop, padBottom     = 20, 46
)

// scale maps data values to SVG coordinates. It holds the range of the X axis.
type scale struct{ low, high float64 }

func (p *plot) scale() scale {
	s := scale{math.Inf(1), math.Inf(-1)}
	for _, l := range p.Lines {
		for _, pt := range l.Points {
			s.low, s.high = min(s.low, pt.X), max(s.high, pt.X)
		}
	}
	if !(s.high > s.low) {
		s = scale{s.low - .5, s.low + .5}
	}
	return s
}

func (s scale) x(v float64) float64 {
	return padLeft + (v-s.low)/(s.high-s.low)*(plotWidth-padLeft-padRight)
}

func (s scale) y(share float64) float64 { return padTop + (1-share)*(plotHeight-padTop-padBottom) }

// ticks returns up to ten round values for labelling the X axis.
func (s scale) ticks() []float64 {
	step := niceStep((s.high - s.low) / 8)
	var out []float64
	for v := math.Ceil(s.low/step) * step; v <= s.high && len(out) < 12; v += step {
		out = append(out, cmp.Or(v, 0)) // avoids negative zero
	}
	return out
}

// niceStep rounds v up to 1, 2 or 5 times a power of ten.
func niceStep(v float64) float64 {
	power := math.Pow(10, math.Floor(math.Log10(v)))
	for _, m := range []float64{1, 2, 5} {
		if m*power >= v {
			return m * power
		}
	}
	return 10 * power
}

// path returns SVG path data that connects the points, with gaps where a value is unknown.
func (s scale) path(points []point) string {
	var b strings.Builder
	pen := "M"
	for _, pt := range points {
		if !pt.Known {
			pen = "M"
			continue
		}
		fmt.Fprintf(&b, "%s%s %s", pen, coordinate(s.x(pt.X)), coordinate(s.y(pt.Y)))
		pen = "L"
	}
	return b.String()
}

// coordinate formats an SVG coordinate, rounded to one decimal place.
func coordinate(v float64) string {
	return strconv.FormatFloat(math.Round(v*10)/10, 'f', -1, 64)
}

// spreadIndexes returns up to n evenly spaced indexes below count, including the last one.
func spreadIndexes(count, n int) []int {
	n = min(n, count)
	out := make([]int, 0, n)
	for i := range n {
		out = append(out, (i+1)*count/n-1)
	}
	return out
}

// tableRows is the maximum number of rows in a chart's data table.
const tableRows = 24

// table returns the plot's values as text, for screen readers.
func (p *plot) table() *table {
	t := &table{Caption: p.Title, Head: []string{p.X}}
	for _, l := range p.Lines {
		t.Head = append(t.Head, l.Name)
	}
	for _, i := range spreadIndexes(len(p.Lines[0].Points), tableRows) {
		row := []string{strconv.FormatFloat(p.Lines[0].Points[i].X, 'f', -1, 64)}
		for _, l := range p.Lines {
			row = append(row, l.Points[i].share())
		}
		t.add(row...)
	}
	return t
}

func (p point) share() string {
	if !p.Known {
		return none
	}
	return percent(p.Y)
}

// drawing is a plot converted to SVG coordinates for the template.
type drawing struct {
	ID            string
	Title, X, Y   string
	Summary       string
	Width, Height int
	Left, Right   string // edges of the plot area
	Top, Bottom   string
	MiddleX       string
	MiddleY       string
	XTicks        []tick
	YTicks        []tick
	Marks         []tick
	Lines         []stroke
	Table         *table
}

// tick is an axis label and its position.
type tick struct{ At, Text string }

// stroke is a drawn line. Class selects its colour and dash pattern, because
// not everyone can distinguish colours.
type stroke struct {
	Name, Path, Class string
	KeyY, TextY       string
}

// colours is the number of line styles that the report's CSS defines.
const colours = 8

// Draw converts the plot to SVG coordinates for the HTML template. n is the index of the report
// section, and makes the chart's element ID unique.
func (p *plot) Draw(n int) drawing {
	s := p.scale()
	d := drawing{
		ID: "plot" + strconv.Itoa(n), Title: p.Title, X: p.X, Y: p.Y, Summary: p.summary(), Width: plotWidth, Height: plotHeight + len(p.Lines)*18,
		Left: coordinate(padLeft), Right: coordinate(plotWidth - padRight), Top: coordinate(padTop), Bottom: coordinate(plotHeight - padBottom),
		MiddleX: coordinate(padLeft + (plotWidth-padLeft-padRight)/2), MiddleY: coordinate(padTop + (plotHeight-padTop-padBottom)/2),
		Table: p.table(),
	}
	for _, v := range s.ticks() {
		d.XTicks = append(d.XTicks, tick{coordinate(s.x(v)), strconv.FormatFloat(round3(v), 'f', -1, 64)})
	}
	for _, v := range []float64{0, .25, .5, .75, 1} {
		d.YTicks = append(d.YTicks, tick{coordinate(s.y(v)), percent(v)})
	}
	for _, m := range p.Marks {
		if m.At >= s.low && m.At <= s.high {
			d.Marks = append(d.Marks, tick{coordinate(s.x(m.At)), m.Name})
		}
	}
	for i, l := range p.Lines {
		y := float64(plotHeight + i*18)
		d.Lines = append(d.Lines, stroke{l.Name, s.path(l.Points), "l" + strconv.Itoa(i%colours), coordinate(y), coordinate(y + 4)})
	}
	return d
}

// summary describes the beginning and the end of each line.
func (p *plot) summary() string {
	var parts []string
	for _, l := range p.Lines {
		var first, last point // among the known ones
		for _, pt := range l.Points {
			if pt.Known {
				first, last = cmp.Or(first, pt), pt
			}
		}
		parts = append(parts, l.Name+" from "+first.share()+" to "+last.share())
	}
	return strings.Join(parts, "; ") + "."
}
