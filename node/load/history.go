package load

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"meridian/cluster"
	"meridian/internal/autoscale"
	"meridian/node/members"
	"meridian/routing"
)

const (
	// callLoad has a node return its series of a location.
	callLoad = "load"
	// catchUpFor is how long after its start a node looks for others that know more
	// than it does, and catchUpEvery how often.
	catchUpFor   = 5 * time.Minute
	catchUpEvery = 2 * time.Second
)

// history are a node's series of a location.
type history struct {
	Now    time.Time // by its clock
	Series []named
}

// named is a series with its name.
type named struct {
	Key  autoscale.Series
	Held *series
}

// historyAsked returns the series of the location that the request names.
func (l *Load) historyAsked(_ context.Context, _ cluster.NodeID, place []byte) ([]byte, error) {
	return json.Marshal(l.history(routing.LocationName(place), time.Now()))
}

func (l *Load) history(place routing.LocationName, now time.Time) history {
	l.mu.Lock()
	defer l.mu.Unlock()
	out := history{Now: now}
	for key, s := range l.series[place] {
		out.Series = append(out.Series, named{key, s.clone()})
	}
	return out
}

// CatchUp takes over the series of the node that has run longest, so that this
// one can act on them as if it had run as long. It returns after a few minutes,
// or when the node stops.
func (l *Load) CatchUp() {
	ctx, cancel := context.WithTimeout(l.Running(), catchUpFor)
	defer cancel()
	ticker := time.NewTicker(catchUpEvery)
	defer ticker.Stop()
	for {
		for _, place := range l.lacking() {
			if err := l.fetch(ctx, place); err != nil {
				l.Log.Debug("load history not fetched", "location", string(place), "error", err)
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

// lacking lists the locations with series of which others may know more.
func (l *Load) lacking() []routing.LocationName {
	l.mu.Lock()
	defer l.mu.Unlock()
	var out []routing.LocationName
	for place, all := range l.series {
		for _, s := range all {
			if !s.fetched {
				out = append(out, place)
				break
			}
		}
	}
	return out
}

// fetch takes over the series of a location from the first node that returns
// them.
func (l *Load) fetch(ctx context.Context, place routing.LocationName) (err error) {
	for _, from := range l.older() {
		var body []byte
		if body, err = l.members.CallAlive(ctx, from.ID, callLoad, []byte(place)); err != nil {
			continue
		}
		var h history
		if err = json.Unmarshal(body, &h); err != nil {
			return fmt.Errorf("reading the load history of node %s: %w", from.Name, err)
		}
		l.adopt(place, h, time.Now())
		return nil
	}
	return err
}

// older lists the reachable nodes that have run longer than this one, the one
// with the longest time first.
func (l *Load) older() []members.Registration {
	reports := l.members.Reports()
	nodes := slices.DeleteFunc(l.members.Reachable(), func(r members.Registration) bool {
		started := reports[r.ID].Started // zero at nodes of versions without series
		return started.IsZero() || !started.Before(l.Started)
	})
	slices.SortFunc(nodes, func(a, b members.Registration) int { return reports[a.ID].Started.Compare(reports[b.ID].Started) })
	return nodes
}

// adopt continues the series of another node.
func (l *Load) adopt(place routing.LocationName, h history, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, theirs := range h.Series {
		if s := l.series[place][theirs.Key]; s != nil && theirs.Held != nil {
			s.fetched = s.fetched || s.adopt(theirs.Held, now.Sub(h.Now))
		}
	}
}
