package timeline

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/internal/catalogue"
)

const (
	// mergeWindow is how far apart nodes may see the same occurrence. A longer delay is a
	// disagreement, which is shown.
	mergeWindow = 10 * time.Second
	// slowWindow replaces it for what each node does at its own pace: probing backends, and
	// applying a change.
	slowWindow = time.Minute
	// clockSkew is how long an occurrence still accepts records after the next one has begun.
	clockSkew = time.Second
)

// occurrence holds the records of one event, in the order of recording. Each is from a different node.
type occurrence struct {
	records []*record
	ownView bool // see api.Event
}

func (o *occurrence) first() *record { return o.records[0] }

func (o *occurrence) seenBy(node string) bool {
	return slices.ContainsFunc(o.records, func(r *record) bool { return r.node == node })
}

// series identifies events that replace each other, such as target_down and target_up of one target.
type series struct{ subject, family string }

func (r *record) series() series {
	return series{r.Subject, cmp.Or(catalogue.EventOf(r.Kind).Series, r.Kind)}
}

// merge groups records into occurrences, oldest first. It reorders its argument.
// Records without a key are matched by their authors' clocks, so a node whose clock is wrong gets
// occurrences of its own.
func merge(records []*record) (out []*occurrence) {
	slices.SortStableFunc(records, func(a, b *record) int {
		return cmp.Or(a.recorded.Compare(b.recorded), cmp.Compare(a.node, b.node))
	})
	byKey, bySeries := map[string]*occurrence{}, map[series][]*occurrence{}
	for _, r := range records {
		s, o := r.series(), byKey[r.Key]
		if r.Key == "" {
			o = findOccurrence(bySeries[s], r)
		}
		if o != nil {
			if !o.seenBy(r.node) && r.recorded.Sub(o.first().recorded) <= slowWindow {
				o.records = append(o.records, r)
			}
			continue
		}
		o = &occurrence{records: []*record{r}}
		if out = append(out, o); r.Key != "" {
			byKey[r.Key] = o
		} else {
			bySeries[s] = append(bySeries[s], o)
		}
	}
	slices.SortStableFunc(out, func(a, b *occurrence) int { return a.first().time().Compare(b.first().time()) })
	return out
}

// findOccurrence returns the occurrence of a series that a record without a key belongs to, or nil.
// The order in which each node saw the series is preserved.
func findOccurrence(earlier []*occurrence, r *record) *occurrence {
	window := mergeWindow
	if catalogue.EventOf(r.Kind).Paced {
		window = slowWindow
	}
	for _, o := range slices.Backward(earlier) {
		age := r.recorded.Sub(o.first().recorded)
		if age > window || o.seenBy(r.node) {
			break
		}
		if r.resembles(o.first()) {
			return o
		}
		if age > clockSkew {
			break
		}
	}
	return nil
}

// resembles reports whether two records with the same subject can describe the same occurrence.
// Observations may differ in their details.
func (r *record) resembles(other *record) bool {
	switch kind, _, _ := strings.Cut(r.Subject, "/"); {
	case r.Kind != other.Kind || r.By != other.By:
		return false
	case r.Text == other.Text:
		return true
	default:
		return r.By == "" && slices.Contains([]string{"target", "backend", "node", "profile", "location", "profileLocation"}, kind)
	}
}

// event describes an occurrence. Its ID is that in the log of the node self, if there is one.
// It has the time of the first record, and the text of the most detailed one.
func (o *occurrence) event(self string) api.Event {
	best := o.first()
	e := api.Event{ID: best.ID, At: best.time(), Kind: best.Kind, Subject: best.Subject, OwnView: o.ownView}
	e.Planned = best.Planned
	for _, r := range o.records {
		e.Nodes = append(e.Nodes, r.node)
		if r.node == self {
			e.ID = r.ID
		}
		if r.Key != "" && r != best { // a node that learns of a change later knows less about it
			continue
		}
		if o.ownView || !r.ownView { // a cut-off node sees a real failure too, but mistakes its cause
			r.addFailureTo(&e)
		}
		e.Profiles, e.Locations = union(e.Profiles, r.Profiles), union(e.Locations, r.Locations)
		if cmp.Or(cmp.Compare(len(r.Reason), len(best.Reason)), cmp.Compare(len(r.Text), len(best.Text))) > 0 {
			best = r
		}
	}
	if e.ID == "" {
		e.ID = fmt.Sprintf("%.8x", sha256.Sum256([]byte(best.Key)))
	}
	slices.Sort(e.Nodes)
	e.Text, e.By, e.Reason = best.Text, best.By, best.Reason
	workedBefore := func(r *record) bool { return !strings.Contains(r.Text, api.FirstHealthCheck) }
	if e.Kind == catalogue.TargetDown && slices.ContainsFunc(o.records, workedBefore) {
		e.Text = strings.TrimSuffix(e.Text, ","+api.FirstHealthCheck)
	}
	e.Classify()
	return e
}

// addFailureTo gives an event the record's start if that is earlier, and its cause if that is wider.
func (r *record) addFailureTo(e *api.Event) {
	if !r.Began.IsZero() && (e.Began == nil || r.Began.Before(*e.Began)) {
		e.Began = &r.Began
	}
	if e.Cause == "" || api.CauseWidth(r.Cause) > api.CauseWidth(e.Cause) {
		e.Cause = r.Cause
	}
	e.Address, e.Services = cmp.Or(e.Address, r.Address), union(e.Services, r.Services)
}
