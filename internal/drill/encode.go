package drill

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"meridian/routing"
)

// MaxReport is the maximum size of an encoded report, in bytes.
const MaxReport = 512 << 10

// keptEvents is the number of events that remain in a report that was too large.
const keptEvents = 50

// Encode returns the report as JSON of at most MaxReport bytes. A larger report loses
// detail, but keeps its result and its totals.
func (r *Report) Encode() ([]byte, error) {
	data, err := json.Marshal(r)
	if err == nil && len(data) > MaxReport {
		data, err = json.Marshal(r.abridged())
	}
	if err != nil {
		return nil, fmt.Errorf("encoding report of drill %q: %w", r.Spec.ID, err)
	}
	if len(data) > MaxReport {
		return nil, fmt.Errorf("encoding report of drill %q: %d bytes, the limit is %d", r.Spec.ID, len(data), MaxReport)
	}
	return data, nil
}

// abridged returns a smaller copy of the report. It truncates the events and profiles, and keeps
// only the drilled location's curves.
func (r *Report) abridged() *Report {
	out := *r
	out.Events = r.Events[:min(len(r.Events), keptEvents)]
	out.Changes = r.Changes[:min(len(r.Changes), keptEvents)]
	out.Answers, out.Arrivals, out.Failed = r.Answers.only(r.Spec.Location), r.Arrivals.only(r.Spec.Location), r.Failed.only(r.Spec.Location)
	out.Notes = append(slices.Clone(r.Notes), fmt.Sprintf(
		"The report exceeded its size limit, so it has only the first %d events and changes, "+
			"and only the curves of the drilled location.", keptEvents))
	if len(r.Profiles) > keptProfiles {
		out.Profiles = r.Profiles[:keptProfiles]
		out.Notes = append(out.Notes, fmt.Sprintf("It lists only %d of %d profiles. In all, %d stayed in the location.",
			keptProfiles, len(r.Profiles), len(r.Stayed())))
	}
	return &out
}

// only returns a copy of c with just the given location's time series. The totals still cover all
// locations.
func (c Curves) only(location routing.LocationName) Curves {
	if row := slices.Index(c.Locations, location); row >= 0 {
		c.Locations, c.Counts = c.Locations[row:row+1], c.Counts[row:row+1]
	} else {
		c.Locations, c.Counts = nil, nil
	}
	return c
}

// DecodeReport reads what Report.Encode wrote, and checks that it can be rendered.
func DecodeReport(data []byte) (*Report, error) {
	if len(data) > MaxReport {
		return nil, fmt.Errorf("decoding drill report: %d bytes, the limit is %d", len(data), MaxReport)
	}
	var r Report
	if err := json.Unmarshal(data, &r); err != nil {
		return nil, fmt.Errorf("decoding drill report: %w", err)
	}
	points := len(r.Answers.At)
	if !r.Answers.hasPoints(points) || !r.Arrivals.hasPoints(points) || !r.Failed.hasPoints(points) {
		return nil, errors.New("decoding drill report: the curves must have the same number of points")
	}
	if err := r.Spec.Validate(); err != nil {
		return nil, fmt.Errorf("decoding drill report: %w", err)
	}
	return &r, nil
}

// hasPoints reports whether every location has a time series, and every series has the given number
// of points.
func (c Curves) hasPoints(points int) bool {
	return len(c.At) == points && len(c.Totals) == points && len(c.Counts) == len(c.Locations) &&
		!slices.ContainsFunc(c.Counts, func(row []uint64) bool { return len(row) != points })
}
