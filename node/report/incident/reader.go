package incident

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"meridian/admin/api"
	"meridian/internal/drill"
	"meridian/internal/panics"
	"meridian/internal/storage/segmentlog"
	"meridian/node/base/history"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

const (
	maxQueries  = 2
	maxReaders  = 3 // goroutines of one query
	maxPeriod   = 3660 * 24 * time.Hour
	maxDetailed = 3*time.Hour + 15*time.Minute // longer periods are read from the summary
	maxSteps    = 40_000                       // of all nodes together
)

// ReaderOptions are the parameters of NewReader.
type ReaderOptions struct {
	Refresh func(ctx context.Context, s history.Stream, since, until time.Time) (log *segmentlog.Log, complete bool)
	Events  func(context.Context, api.EventQuery) (api.Events, error)
	Live    func() *snapshot.Live
}

// Reader answers queries about past traffic. It is safe for concurrent use.
type Reader struct {
	opts    ReaderOptions
	queries chan struct{} // a semaphore
}

// NewReader returns a Reader.
func NewReader(o ReaderOptions) *Reader {
	return &Reader{opts: o, queries: make(chan struct{}, maxQueries)}
}

// query is a request that is being answered.
type query struct {
	period  drill.Period
	sources [2]source // the detailed stream and the summary
	notes   []string
	err     error // set if reading has failed

	profiles  map[string]bool // the names that occur in the records read
	locations map[routing.LocationName]bool
}

// run validates a request, and calls answer once the records are up to date.
func run[T any](ctx context.Context, r *Reader, in api.TrafficQuery, answer func(*query) (T, error)) (T, error) {
	return history.Detach(ctx, r.queries, func() (out T, err error) {
		if now := time.Now(); in.Until.IsZero() || in.Until.After(now) {
			in.Until = now
		}
		in.Since = cmp.Or(in.Since, in.Until.Add(-time.Hour))
		if length := in.Until.Sub(in.Since); length < time.Millisecond || length > maxPeriod {
			return out, api.Errorf(api.Invalid, "since: %s must be in the past, and before until by at most 10 years", in.Since.UTC().Format(time.RFC3339))
		}
		q := &query{
			period:   drill.Period{From: drill.StampOf(in.Since), To: drill.StampOf(in.Until)},
			profiles: map[string]bool{"": true}, locations: map[routing.LocationName]bool{"": true},
		}
		r.refresh(ctx, q)
		r.noteNesting(q, in.Profile)
		out, err = answer(q)
		if err = cmp.Or(err, q.err, ctx.Err()); err != nil {
			return out, err
		}
		return out, r.checkNames(q, in.Profile, routing.LocationName(in.Location))
	})
}

func (r *Reader) refresh(ctx context.Context, q *query) {
	var complete [2]bool
	var running sync.WaitGroup
	for i, s := range []schedule{detailed(), summarized()} {
		running.Go(func() {
			q.sources[i].schedule = s
			q.sources[i].log, complete[i] = r.opts.Refresh(ctx, s.stream, q.period.WithContext().From.Time(), q.period.To.Time().Add(s.longest))
		})
	}
	running.Wait()
	if !complete[0] || !complete[1] {
		q.note("This node may not have copied all traffic counts from the other nodes yet.")
	}
}

// noteNesting explains why a nested profile has no counts.
func (r *Reader) noteNesting(q *query, profile string) {
	if l := r.opts.Live(); l != nil {
		if id, known := l.Structure.ProfileID(routing.ProfileName(profile)); known && !l.IsService(id) {
			q.note("Profile %s is part of another profile, for which its traffic is counted.", profile)
		}
	}
}

// checkNames rejects names that are in neither the records nor the plan, because a mistyped name
// would look like a period without failures.
func (r *Reader) checkNames(q *query, profile string, location routing.LocationName) error {
	l := r.opts.Live()
	if l == nil {
		return nil
	}
	if _, known := l.Structure.ProfileID(routing.ProfileName(profile)); !q.profiles[profile] && !known {
		return api.Errorf(api.NotFound, "profile %q does not exist, and had no traffic in this period", profile)
	}
	if _, known := l.Structure.LocationID(location); !known && !q.locations[location] {
		return api.Errorf(api.NotFound, "location %q does not exist, and had no nodes in this period", location)
	}
	return nil
}

func (q *query) note(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(q.notes, text) {
		q.notes = append(q.notes, text)
	}
}

// read returns a series for each node that has records. It widens the selection to whole steps,
// of which there are about as many as given, or fewer.
func (q *query) read(ctx context.Context, s *selection, steps int) (out []*series) {
	sources, nodes := q.sources, map[string]bool{}
	if s.Length() > maxDetailed {
		slices.Reverse(sources[:])
	}
	for _, from := range sources {
		for _, segment := range from.log.Segments(s.From.Time(), s.To.Time().Add(from.longest)) {
			nodes[segment.Author] = true
		}
	}
	s.step = max(s.step, drill.Stamp(drill.RoundStep(s.Length(), min(steps, 10+maxSteps/(len(nodes)+1))).Milliseconds()))
	s.From, s.To = s.From/s.step*s.step, (s.To+s.step-1)/s.step*s.step
	all, err := s.readNodes(ctx, slices.Sorted(maps.Keys(nodes)), sources)
	if err != nil {
		q.err = err
		return nil
	}
	for _, one := range all {
		if one.damaged {
			q.note("Some traffic counts of node %s are damaged, and were skipped.", one.node)
		}
		one.Recorded = one.covered[totalTable]
		if last := len(one.Recorded) - 1; last >= 0 && one.Recorded[last].To == one.idle { // its next record is not due yet
			one.Recorded[last].To = drill.StampOf(one.idle.Time().Add(detailed().idle))
		}
		if one.Recorded.Touch(s.Period) {
			out = append(out, one)
			q.locations[one.header.Location] = true
			q.profiles[s.profile] = q.profiles[s.profile] || len(one.columns) > 0
		}
	}
	return out
}

// readNodes reads the series of several nodes in parallel. A panic becomes an error.
func (s selection) readNodes(ctx context.Context, nodes []string, sources [2]source) ([]*series, error) {
	out := make([]*series, len(nodes))
	var readers errgroup.Group
	readers.SetLimit(maxReaders)
	for i, node := range nodes {
		readers.Go(func() (err error) {
			defer func() {
				if cause := recover(); cause != nil {
					err = panics.Error("reading traffic counts panicked", cause)
				}
			}()
			out[i] = &series{selection: s, node: node, columns: map[string][]float64{}, Profiles: map[string]*drill.Tally{}}
			out[i].fill(ctx, sources[0])
			out[i].fill(ctx, sources[1])
			return nil
		})
	}
	err := readers.Wait()
	return out, err
}
