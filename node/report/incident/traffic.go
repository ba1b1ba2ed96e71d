package incident

import (
	"context"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/internal/drill"
)

// PastTraffic returns the traffic of a period by location, and its totals by profile.
func (r *Reader) PastTraffic(ctx context.Context, in api.TrafficQuery) (api.Traffic, error) {
	const steps, minStep = 362, 2000
	return run(ctx, r, in, func(q *query) (api.Traffic, error) {
		s := selection{Period: q.period, tallied: q.period, profile: in.Profile, step: minStep}
		nodes := q.read(ctx, &s, steps)
		// A step that has not been recorded completely would look like a drop in traffic. A long
		// one is kept, because it may contain an incident.
		recorded := drill.StampOf(time.Now().Add(-sampleInterval))
		for s.To > recorded && s.steps() > 1 && s.step.Since(0) <= time.Minute {
			s.To -= s.step
		}
		out := api.Traffic{
			History: true, Start: s.From.Time(), StepSeconds: s.step.Since(0).Seconds(),
			Locations: byLocation(s.steps(), nodes), Profiles: byProfile(nodes),
		}
		out.Missing, out.Notes = s.missing(nodes), q.notes
		for i, l := range out.Locations {
			if own := slices.DeleteFunc(slices.Clone(nodes), func(n *series) bool { return string(n.header.Location) != l.ID }); len(own) > 0 {
				out.Locations[i].Missing = s.missing(own)
			}
		}
		for _, n := range nodes {
			interval := n.Interval
			if in.Profile != "" {
				interval = n.ProfileInterval
			}
			out.ResolutionSeconds = max(out.ResolutionSeconds, out.StepSeconds, interval.Seconds())
			out.Notes = append(out.Notes, n.GapNotes(n.node, q.period.Clip(drill.Period{From: n.Recorded[0].From, To: s.To}))...)
		}
		return out, nil
	})
}

// missing returns the steps for which none of the nodes has counts.
func (s selection) missing(nodes []*series) (out []int) {
	for i := range s.steps() {
		from := s.From + drill.Stamp(i)*s.step
		if !slices.ContainsFunc(nodes, func(n *series) bool { return n.Recorded.Touch(drill.Period{From: from + 1, To: from + s.step - 1}) }) {
			out = append(out, i)
		}
	}
	return out
}

func byLocation(steps int, nodes []*series) (out []api.LocationTraffic) {
	sums := map[string]*series{}
	for _, n := range nodes {
		for column, values := range n.columns {
			location := string(n.header.Location)
			if answered, ok := strings.CutPrefix(column, answersPrefix); ok {
				location, column = answered, answersPrefix
			}
			if sums[location] == nil {
				sums[location] = &series{selection: n.selection, columns: map[string][]float64{}}
			}
			sum := slices.Clone(values)
			for i, v := range sums[location].columns[column] {
				sum[i] += v
			}
			sums[location].columns[column] = sum
		}
	}
	for _, id := range slices.Sorted(maps.Keys(sums)) {
		s := sums[id]
		out = append(out, api.LocationTraffic{
			ID: id, Answers: s.rounded(answersPrefix)[:steps], Requests: s.rounded(requests)[:steps], Errors: s.rounded(failed)[:steps], Latency: s.latency95()[:steps],
		})
	}
	return out
}

// rounded returns a column in whole numbers that have the same sum.
func (s *series) rounded(column string) []uint64 {
	out := s.cumulative(column)
	for i := range s.steps() {
		out[i] = out[i+1] - out[i]
	}
	return out[:s.steps()]
}

// latency95 returns the upper bound of the 95th percentile in each step.
func (s *series) latency95() []*float64 {
	out, bounds := make([]*float64, s.steps()), latencyBounds(s.columns)
	for i := range out {
		sum, upTo := 0.0, make([]float64, len(bounds))
		for j, bound := range bounds {
			sum += s.columns[strconv.Itoa(bound)][i]
			upTo[j] = sum
		}
		if j, _ := slices.BinarySearch(upTo, .95*sum); sum > 0 {
			out[i] = new(float64(bounds[j]))
		}
	}
	return out
}

func byProfile(nodes []*series) (out []api.ProfileTotals) {
	sums := map[string]drill.Tally{}
	for _, n := range nodes {
		for name, t := range n.Profiles {
			sums[name] = sums[name].Plus(*t)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(sums)) {
		t := sums[name]
		out = append(out, api.ProfileTotals{Name: name, Answers: uint64(math.Round(t.Answers)), Requests: uint64(math.Round(t.Requests)), Errors: uint64(math.Round(t.Failed))})
	}
	return out
}
