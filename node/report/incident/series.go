package incident

import (
	"context"
	"encoding/json"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"meridian/internal/drill"
	"meridian/internal/storage/segmentlog"
	"meridian/routing"
)

// selection says which counts to read.
type selection struct {
	drill.Period // a whole number of steps
	step         drill.Stamp
	profile      string       // if empty, the totals of each node are read
	tallied      drill.Period // the part in which the counts of each profile are summed
}

func (s selection) steps() int { return int((s.To - s.From) / s.step) }

// series holds the counts of one node in equal steps.
type series struct {
	selection
	drill.Coverage
	node    string
	header  record
	columns map[string][]float64
	covered [tableCount]drill.Periods
	idle    drill.Stamp // the time of the latest total without counts
	damaged bool
}

// source is a stream that is being read.
type source struct {
	schedule
	log *segmentlog.Log
}

// fill reads the periods for which the series has no data yet.
func (s *series) fill(ctx context.Context, from source) {
	var gaps [tableCount]drill.Periods
	var wanted drill.Periods // the times of the records that may cover a gap
	for table := range gaps {
		gaps[table] = s.covered[table].Gaps(s.Period)
		for _, gap := range gaps[table] {
			wanted = append(wanted, drill.Period{From: gap.From, To: drill.StampOf(gap.To.Time().Add(from.longest + maxDelay))})
		}
	}
	wanted = wanted.Merge(0)
	for _, segment := range from.log.Segments(s.From.Time(), time.Time{}) {
		if segment.Author != s.node || ctx.Err() != nil || !wanted.Touch(drill.Period{From: drill.Stamp(segment.Start / 1000), To: drill.Stamp(segment.End / 1000)}) {
			continue
		}
		records, err := from.log.Read(segment.ID)
		if err != nil {
			s.damaged = true
			continue
		}
		for at, data := range records {
			if end := drill.StampOf(at); wanted.Touch(drill.Period{From: end, To: end}) {
				s.addRecord(end, data, &gaps)
			}
		}
	}
	for table := range s.covered {
		s.covered[table] = s.covered[table].Merge(0)
	}
}

func (s *series) addRecord(end drill.Stamp, data []byte, gaps *[tableCount]drill.Periods) {
	var r record
	if json.Unmarshal(data, &r) != nil || !r.Location.Valid() {
		s.damaged = true
		return
	}
	s.header = record{Location: r.Location, Gateway: r.Gateway || s.header.Gateway, TTL: max(r.TTL, s.header.TTL)}
	if r.Resumed {
		s.Resumed = append(s.Resumed, end)
	}
	if r.Total != nil && r.Total.Rows == "" {
		s.idle = max(s.idle, end)
	}
	for index, field := range r.tables() {
		t := *field
		if t == nil {
			continue
		}
		interval := drill.Period{From: end - drill.Stamp(t.Millis), To: end}
		s.covered[index] = append(s.covered[index], drill.Period{From: interval.From - drill.Stamp(t.Idle), To: end})
		for _, gap := range gaps[index] {
			if part := gap.Clip(interval); part.Length() > 0 {
				s.addTable(t, index >= profileTable, part)
				s.noteInterval(index, interval)
			}
		}
	}
}

func (s *series) noteInterval(table int, interval drill.Period) {
	if s.tallied.Clip(interval).Length() == 0 {
		return
	}
	length := interval.Length().Round(time.Second)
	switch table {
	case totalTable:
		s.Interval = max(s.Interval, length)
	case profileTable, failureTable:
		s.ProfileInterval = max(s.ProfileInterval, length)
	}
}

// addTable adds the counts of a part of a table's interval, assuming that their rate was constant.
func (s *series) addTable(t *table, ofProfiles bool, part drill.Period) {
	columns := strings.SplitN(t.Columns, " ", maxColumns)
	values := make([]float64, len(columns))
	tallied := float64(s.tallied.Clip(part).Length().Milliseconds()) / float64(t.Millis)
	for row := range strings.SplitSeq(t.Rows, ";") {
		name, numbers, _ := strings.Cut(row, " ")
		if s.profile != "" && name != s.profile {
			continue
		}
		if !parseRow(numbers, values) {
			s.damaged = true
			continue
		}
		if ofProfiles && tallied > 0 {
			tally(s.profileTally(name), columns, values, tallied)
		}
		if name == s.profile {
			tally(&s.Total, columns, values, tallied)
			for i, column := range columns {
				s.spread(column, values[i]/float64(t.Millis), part)
			}
		}
	}
}

func (s *series) profileTally(profile string) *drill.Tally {
	sum := s.Profiles[profile]
	if sum == nil {
		sum = &drill.Tally{}
		s.Profiles[strings.Clone(profile)] = sum
	}
	return sum
}

func tally(sum *drill.Tally, columns []string, values []float64, share float64) {
	for i, column := range columns {
		switch n := values[i] * share; {
		case strings.HasPrefix(column, answersPrefix):
			sum.Answers += n
		case column == requests:
			sum.Requests += n
		case column == failed:
			sum.Failed += n
		case column == abandoned:
			sum.Abandoned += n
		}
	}
}

func (s *series) spread(column string, perMilli float64, p drill.Period) {
	steps := s.columns[column]
	if steps == nil {
		if len(s.columns) >= maxColumns {
			return
		}
		steps = make([]float64, s.steps())
		s.columns[column] = steps
	}
	for at := p.From; at < p.To; {
		i := (at - s.From) / s.step
		next := min(p.To, s.From+(i+1)*s.step)
		steps[i] += perMilli * float64(next-at)
		at = next
	}
}

// cumulative returns the total of a column at the start of the period and after each step.
func (s *series) cumulative(column string) []uint64 {
	out, sum := make([]uint64, s.steps()+1), 0.0
	for i, n := range s.columns[column] {
		sum += n
		out[i+1] = uint64(math.Round(sum))
	}
	return out
}

// latencyBounds returns the bounds that occur, in milliseconds and in ascending order.
func latencyBounds(columns map[string][]float64) (out []int) {
	for column := range columns {
		if bound, err := strconv.Atoi(column); err == nil && bound > 0 && strconv.Itoa(bound) == column {
			out = append(out, bound)
		}
	}
	slices.Sort(out)
	return out
}

// nodeLog converts the series to the log that a drill would have recorded.
func (s *series) nodeLog() drill.NodeLog {
	l := drill.NodeLog{Node: s.node, Location: s.header.Location, Samples: make([]drill.Sample, s.steps()+1)}
	begun, ended, errors := s.cumulative(started), s.cumulative(requests), s.cumulative(failed)
	for i := range l.Samples {
		l.Samples[i] = drill.Sample{
			At: s.From + drill.Stamp(i)*s.step, Started: begun[i], Arrivals: ended[i], Errors: errors[i],
			Answers: map[routing.LocationName]uint64{},
		}
	}
	for column := range s.columns {
		if name, ok := strings.CutPrefix(column, answersPrefix); ok && routing.LocationName(name).Valid() {
			for i, n := range s.cumulative(column) {
				l.Samples[i].Answers[routing.LocationName(name)] = n
			}
		}
	}
	for _, bound := range latencyBounds(s.columns) {
		l.LatencyBounds = append(l.LatencyBounds, float64(bound)/1000)
		for i, n := range s.cumulative(strconv.Itoa(bound)) {
			l.Samples[i].Latency = append(l.Samples[i].Latency, n)
		}
	}
	return l
}
