package replay

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"meridian/internal/storage/segmentlog"
)

// maxSilence is how long a record is assumed to remain valid without another one.
const maxSilence = heartbeatInterval + 15*time.Second

// inputs are the recorded inputs of one name server at some time.
type inputs struct {
	server  serverState
	plan    *planInputs
	objects map[string]*objectState

	recorded  time.Time // of the last record up to that time
	count     int       // records since the node started
	confirmed bool      // the next record shows that the node kept running, and that nothing is missing
	restarted time.Time // of the next record, if that is the first after a start
	newest    bool      // there is no later record
}

func startOf(s segmentlog.Segment) time.Time { return time.UnixMicro(s.Start) }

func formatTime(t time.Time) string { return t.UTC().Format(time.DateTime) + " UTC" }

// readInputs reads the inputs at a time from the segments of one author, which are ordered by their start.
// Records carry their author's time, so an answer within a second of a change may be from either side of it.
func readInputs(log *segmentlog.Log, segments []segmentlog.Segment, at time.Time) (*inputs, error) {
	next := slices.IndexFunc(segments, func(s segmentlog.Segment) bool { return startOf(s).After(at) })
	switch {
	case len(segments) == 0:
		return nil, errors.New("none of its records have reached this node")
	case next == 0:
		return nil, fmt.Errorf("its history begins at %s; earlier records have expired or were never written", formatTime(startOf(segments[0])))
	case next < 0:
		next = len(segments)
	}
	in := &inputs{objects: map[string]*objectState{}, newest: true}
	for _, s := range segments[next-1 : min(next+1, len(segments))] {
		if in.newest && in.read(log, s.ID, at) != nil {
			return nil, errUnreadable
		}
	}
	return in, in.check(at)
}

// read applies the records of a segment up to a time, and looks at the one that follows.
func (in *inputs) read(log *segmentlog.Log, id segmentlog.ID, at time.Time) error {
	records, err := log.Read(id)
	if err != nil {
		return err
	}
	first := true
	for written, data := range records {
		var r record
		err := json.Unmarshal(data, &r)
		if written.After(at) {
			in.newest, in.confirmed = false, (!first || r.Earlier == in.count) && written.Sub(in.recorded) <= maxSilence
			if first && r.Earlier == 0 {
				in.restarted = written
			}
			break
		}
		if err != nil {
			return err
		}
		in.apply(&r)
		in.recorded, first = written, false
	}
	return nil
}

func (in *inputs) apply(r *record) {
	in.count += r.Earlier + 1
	if r.Server != nil {
		in.server = *r.Server
	}
	if r.Plan != nil {
		in.plan = r.Plan
		clear(in.objects)
	}
	for i := range r.State {
		for _, name := range r.State[i].Of {
			in.objects[name] = &r.State[i].objectState
		}
	}
}

// check returns an error if the inputs do not say what the name server did at a time.
func (in *inputs) check(at time.Time) error {
	switch status := in.server.Status; {
	case status == statusStopped:
		return nil
	case status == statusSuspended:
		return fmt.Errorf("its process had been suspended since %s, so it was probably not answering", formatTime(in.recorded))
	case status == statusLost:
		return fmt.Errorf("its disk was too slow to record the changes after %s", formatTime(in.recorded))
	case at.Sub(in.recorded) > maxSilence:
		return fmt.Errorf("it had been silent since %s; it was not running, or its records have not reached this node", formatTime(in.recorded))
	case status == statusRefusing, status == statusAnswering && in.plan != nil:
		return nil
	}
	return errUnreadable
}
