package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"reflect"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"meridian/admin/api"
)

const eventStream = "text/event-stream"

type eventsInput struct {
	Accept      string `header:"Accept" hidden:"true"`
	LastEventID string `header:"Last-Event-ID" maxLength:"64" doc:"ID of the last event received. The stream resumes after it"`
	After       string `query:"after" maxLength:"64" doc:"Return only the events after the one with this ID"`
	Limit       int    `query:"limit" default:"1000" minimum:"1" maximum:"10000" doc:"Maximum number of events to return. Streams ignore this limit"`

	Timeline bool      `query:"timeline" doc:"Return the cluster's timeline even if there is no filter"`
	Since    time.Time `query:"since" doc:"Return only the events at or after this time"`
	Until    time.Time `query:"until" doc:"Return only the events at or before this time"`
	Profile  string    `query:"profile" maxLength:"253" doc:"Return only the events that concern this profile"`
	Location string    `query:"location" maxLength:"253" doc:"Return only the events that concern this location"`
	Type     string    `query:"type" enum:"failure,recovery,change,other" doc:"Return only the events of this type"`
}

// start returns the id after which events are requested.
func (in *eventsInput) start() string { return cmp.Or(in.LastEventID, in.After) }

func (r *routes) addEvents() {
	list := r.huma.OpenAPI().Components.Schemas.Schema(reflect.TypeFor[api.Events](), true, "")
	serve(r, spec{
		method: http.MethodGet, path: "/v1/events", id: "listEvents", summary: "List or stream events",
		limited: filtered,
		detail:  "With timeline or a filter, returns the newest matching events from the cluster's timeline. Otherwise, or with after, returns the events that this node has logged since it started. With Accept: text/event-stream, it returns that log as server-sent events, starting with the stored events after Last-Event-ID. The data of each is an Event. If some events are no longer stored, the stream starts with an event of the kind events_lost.",
		responses: map[string]*huma.Response{"200": {Description: "Events, oldest first", Content: map[string]*huma.MediaType{
			"application/json": {Schema: list}, eventStream: {Schema: &huma.Schema{Type: huma.TypeString}},
		}}},
	}, r.events)
}

// eventQuery validates the filters, and converts names to their canonical form.
func (r *routes) eventQuery(in *eventsInput) (api.EventQuery, error) {
	q := api.EventQuery{
		Since: in.Since, Until: in.Until, Profile: in.Profile, Location: in.Location, Type: in.Type, Limit: in.Limit,
	}
	if !q.Covers(q.Since) {
		return q, api.Errorf(api.Invalid, "since (%s) must not be after until (%s)", q.Since.Format(time.RFC3339), q.Until.Format(time.RFC3339))
	}
	if q.Profile != "" {
		q.Profile = cmp.Or(r.sources.Owners.ProfileName(q.Profile), q.Profile)
	}
	if q.Location != "" {
		q.Location = cmp.Or(r.sources.Names.LocationID(q.Location), q.Location)
	}
	return q, nil
}

// matchingEvents filters events from the node's log.
func (r *routes) matchingEvents(ctx context.Context, q api.EventQuery, all []api.Event) []api.Event {
	if q.Filtered() {
		all, _ = listed(all, 0, func(e *api.Event) bool { return r.sources.Timeline.Matches(q, *e) })
	}
	return r.ownEvents(ctx, all)
}

func (r *routes) listEvents(ctx context.Context, in *eventsInput, q api.EventQuery) (api.Events, error) {
	if in.start() == "" && (in.Timeline || q.Filtered()) {
		return r.ownTimeline(ctx, q)
	}
	limit := in.Limit + 1
	if isLimited(ctx) || q.Filtered() { // a page without matches would look like the end of the list
		limit = math.MaxInt
	}
	events, lost := r.sources.Events.Since(in.start(), limit)
	events, page := firstPage(r.matchingEvents(ctx, q, events), in.Limit)
	return api.Events{Events: events, Lost: lost, More: page.More}, nil
}

func (r *routes) events(ctx context.Context, in *eventsInput) (*huma.StreamResponse, error) {
	q, err := r.eventQuery(in)
	if err != nil {
		return nil, err
	}
	if in.Accept != eventStream {
		list, err := r.listEvents(ctx, in, q)
		return jsonStream(r.huma, list), err
	}
	release, err := r.streams.take(PrincipalOf(ctx))
	if err != nil {
		return nil, api.Errorf(api.Busy, "%v", err)
	}
	return &huma.StreamResponse{Body: func(c huma.Context) {
		defer release()
		r.metrics.streams.Inc()
		defer r.metrics.streams.Dec()
		_, w := humago.Unwrap(c)
		s := &stream{
			w: w, control: http.NewResponseController(w), source: r.sources.Events, after: in.start(),
			heartbeat: r.limits.Heartbeat, patience: r.limits.StreamWrite, revoked: visitOf(ctx).revoked,
			filter: func(all []api.Event) []api.Event { return r.matchingEvents(c.Context(), q, all) },
		}
		s.run(c.Context().Done(), r.closing)
	}}, nil
}

// jsonStream sends the JSON response of an operation that can also stream.
func jsonStream(h huma.API, v any) *huma.StreamResponse {
	return &huma.StreamResponse{Body: func(c huma.Context) {
		c.SetHeader("Content-Type", "application/json")
		_ = h.Marshal(c.BodyWriter(), "application/json", v) // fails only if the client has disconnected
	}}
}

// EventLog is an EventSource that keeps the last events in memory. Writers
// never wait for readers: a reader that is too slow loses the oldest events,
// and gets an EventLost event.
type EventLog struct {
	run  string // distinguishes the ids of this run from those of others
	size int    // maximum number of events

	mu      sync.Mutex
	ring    []api.Event // grows up to size; the event numbered n is at (n-1) % size
	next    uint64      // number of the next event; the first is 1
	changed chan struct{}
}

// NewEventLog returns a log that retains size events (at least 1). run becomes part of
// each event ID. It must be different every time the node starts (the start time, for
// example) and must not contain a hyphen.
func NewEventLog(run string, size int) *EventLog {
	return &EventLog{run: run, size: size, next: 1, changed: make(chan struct{})}
}

// Append stores an event, wakes the readers and returns its new ID. The event's Fields must
// not be modified afterwards.
func (l *EventLog) Append(e api.Event) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	e.ID = l.run + "-" + strconv.FormatUint(l.next, 10)
	if len(l.ring) < l.size {
		l.ring = append(l.ring, e)
	} else {
		l.ring[(l.next-1)%uint64(l.size)] = e
	}
	l.next++
	close(l.changed)
	l.changed = make(chan struct{})
	return e.ID
}

// Since implements EventSource.
func (l *EventLog) Since(after string, limit int) ([]api.Event, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	first := l.number(after) + 1
	oldest := l.next - uint64(len(l.ring))
	lost := first < oldest && after != ""
	first = max(first, oldest)
	var out []api.Event
	for n := first; n < l.next && len(out) < limit; n++ {
		out = append(out, l.ring[(n-1)%uint64(l.size)])
	}
	return out, lost
}

// number returns the sequence number in an event ID. For an ID from another run it
// returns 0, which precedes the first event.
func (l *EventLog) number(id string) uint64 {
	run, digits, _ := strings.Cut(id, "-")
	n, err := strconv.ParseUint(digits, 10, 64)
	if err != nil || run != l.run || n >= l.next {
		return 0
	}
	return n
}

// Changed implements EventSource.
func (l *EventLog) Changed() <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.changed
}

// streamBatch is how many events are written between two flushes.
const streamBatch = 256

// stream writes server-sent events to one caller. It reads from the log, so a
// slow caller delays no one: it loses the oldest events, gets an EventLost
// event, and is disconnected when a single write takes too long.
type stream struct {
	w         http.ResponseWriter
	control   *http.ResponseController
	source    EventSource
	filter    func([]api.Event) []api.Event
	revoked   func() bool   // may be nil
	after     string        // id of the last event read
	heartbeat time.Duration // interval between keep-alive lines on an idle stream
	patience  time.Duration // timeout of one write
}

// run writes until the caller disconnects, its token is revoked or the server shuts down.
func (s *stream) run(left, closing <-chan struct{}) {
	h := s.w.Header()
	h.Set("Content-Type", eventStream)
	h.Set("X-Accel-Buffering", "no")
	beat := time.NewTicker(s.heartbeat)
	defer beat.Stop()
	err := s.write([]byte("retry: 2000\n\n"))
	for err == nil && (s.revoked == nil || !s.revoked()) {
		changed := s.source.Changed()
		events, lost := s.source.Since(s.after, streamBatch)
		if err = s.writeEvents(events, lost); err != nil || len(events) == streamBatch {
			continue
		}
		select {
		case <-left:
			return
		case <-closing:
			return
		case <-changed:
		case <-beat.C:
			err = s.write([]byte(": alive\n\n"))
		}
	}
}

func (s *stream) writeEvents(events []api.Event, lost bool) error {
	var out []byte
	if lost {
		out = fmt.Appendf(out, "event: %s\ndata: {\"id\":\"\",\"at\":%q,\"kind\":%q,\"text\":\"events before this point are no longer kept\"}\n\n",
			api.EventLost, time.Now().UTC().Format(time.RFC3339Nano), api.EventLost)
	}
	if len(events) > 0 {
		s.after = events[len(events)-1].ID
	}
	for _, e := range s.filter(events) {
		data, err := json.Marshal(e)
		if err != nil {
			return fmt.Errorf("writing event %q: %w", e.ID, err)
		}
		out = fmt.Appendf(out, "id: %s\nevent: %s\ndata: %s\n\n", e.ID, e.Kind, data)
	}
	if len(out) == 0 {
		return nil
	}
	return s.write(out)
}

func (s *stream) write(b []byte) error {
	if err := s.control.SetWriteDeadline(time.Now().Add(s.patience)); err != nil {
		return err
	}
	if _, err := s.w.Write(b); err != nil {
		return err
	}
	return s.control.Flush()
}
