//go:build linux

package disaster

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// logWrite is called by the application when it begins a request. The application calls end when it has finished.
func logWrite() (end func()) {
	began := time.Now().UnixNano()
	fmt.Println("write", began, began)
	return func() { fmt.Println("write", time.Now().UnixNano(), began) }
}

// writeLine is a line of logWrite.
type writeLine struct {
	at, began time.Time
	region    int
}

// writeRuns merges the logs of the applications, and groups consecutive lines of one region. An overlap adds runs.
func (tr *activeTrial) writeRuns() (runs [][]writeLine) {
	for i, r := range tr.regions {
		tr.applications[r.application] = i
	}
	parse := func(text string) time.Time {
		nanoseconds, _ := strconv.ParseInt(text, 10, 64)
		return time.Unix(0, nanoseconds)
	}
	var lines []writeLine
	for p, region := range tr.applications {
		for _, match := range regexp.MustCompile(`write (\d+) (\d+)\n`).FindAllStringSubmatch(p.Log.String(), -1) {
			lines = append(lines, writeLine{parse(match[1]), parse(match[2]), region})
		}
	}
	slices.SortFunc(lines, func(a, b writeLine) int { return a.at.Compare(b.at) })
	for i, l := range lines {
		if i == 0 || l.region != lines[i-1].region {
			runs = append(runs, nil)
		}
		runs[len(runs)-1] = append(runs[len(runs)-1], l)
	}
	return runs
}

// order lists the region of each run.
func (tr *activeTrial) order() (regions []int) {
	for _, run := range tr.writeRuns() {
		regions = append(regions, run[0].region)
	}
	return regions
}

// describeRuns shows whether a region began requests too late, or only finished aborted ones.
func (tr *activeTrial) describeRuns() string {
	var b strings.Builder
	for _, run := range tr.writeRuns() {
		newest := slices.MaxFunc(run, func(a, b writeLine) int { return a.began.Compare(b.began) })
		fmt.Fprintf(&b, "\nregion %d: %d lines from %s, whose newest request began at %s",
			run[0].region, len(run), run[0].at.Format(time.StampMilli), newest.began.Format(time.StampMilli))
	}
	return b.String()
}
