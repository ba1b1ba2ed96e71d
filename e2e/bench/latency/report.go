package main

import (
	"fmt"
	"io"
	"math"
	"text/tabwriter"
	"time"
)

// The targets for clients with client subnet, after learning.
const (
	targetMeanMs    = 1.5
	targetMisrouted = 0.02
)

// outcome holds the results for one set of regions.
type outcome struct {
	name              string
	exploring, beacon result
}

func (l loss) meetsTarget() bool { return l.meanMs <= targetMeanMs && l.misrouted <= targetMisrouted }

func (l loss) String() string { return fmt.Sprintf("%.2f ms, %.1f %%", l.meanMs, 100*l.misrouted) }

func (f followTimes) String() string {
	format := func(d time.Duration) string {
		switch {
		case d == 0:
			return "-"
		case d < 10*time.Minute:
			return fmt.Sprintf("%.0f s", d.Seconds())
		}
		return fmt.Sprintf("%.0f min", d.Minutes())
	}
	return format(f.half) + ", " + format(f.most)
}

func report(w io.Writer, outcomes []outcome) error {
	out := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	fmt.Fprintf(out, "\nMean loss including exploration, and cities that lose over %d ms.\n", tolerableMs)
	fmt.Fprintln(out, "\nClients with client subnet\nregions\tgeography\tfirst day\tlast day\twith the beacon")
	for _, o := range outcomes {
		e := &o.exploring
		fmt.Fprintf(out, "%s\t%v\t%v\t%v\t%v\n", o.name, e.geography[withSubnet], e.firstDay[withSubnet], e.learned[withSubnet], o.beacon.learned[withSubnet])
	}
	for kind := nearResolver; kind <= farResolver; kind++ {
		where := map[resolverKind]string{nearResolver: "in their city", farResolver: "in another city"}[kind]
		fmt.Fprintf(out, "\nClients without client subnet, resolver %s\nregions\tgeography\tlast day\twith the beacon\n", where)
		for _, o := range outcomes {
			fmt.Fprintf(out, "%s\t%v\t%v\t%v\n", o.name, o.exploring.geography[kind], o.exploring.learned[kind], o.beacon.learned[kind])
		}
	}
	fmt.Fprintf(out, `
Networks with client subnet, without (and with) the beacon
  needed: connections of a misrouted network until it is corrected (median)
  moves, returns: per 100 networks; a return is a move back to an earlier region
  slowdown: time until 50 %% and 90 %% of the traffic have left a path that got %d ms slower

regions	needed	moves	on the last day	returns	slowdown
`, slowdownMs)
	for _, o := range outcomes {
		e, b := &o.exploring, &o.beacon
		fmt.Fprintf(out, "%s\t%s (%s)\t%.1f (%.1f)\t%.1f (%.1f)\t%.1f (%.1f)\t%v (%v)\n", o.name, formatCount(e.needed), formatCount(b.needed),
			100*e.moves, 100*b.moves, 100*e.lateMoves, 100*b.lateMoves, 100*e.returns, 100*b.returns, e.followed, b.followed)
	}
	return out.Flush()
}

func formatCount(n float64) string {
	if math.IsInf(n, 1) {
		return "-"
	}
	return fmt.Sprintf("%.0f", n)
}
