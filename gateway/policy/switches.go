package policy

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"
)

// Literal is a policy element that is built from values instead of being parsed. Its strings
// are never interpreted as markup, expressions or named values.
type Literal struct {
	Name       string
	Attributes map[string]string // those with an empty value are left out
	Text       string
	Children   []Literal
}

func (l *Literal) element(src *source) *element {
	e := &element{src: src, name: l.Name, parts: []part{{text: text{value: l.Text}}}}
	for _, name := range slices.Sorted(maps.Keys(l.Attributes)) {
		if value := l.Attributes[name]; value != "" {
			e.attributes = append(e.attributes, attribute{name: name, parts: []part{{text: text{value: value}}}})
		}
	}
	for i := range l.Children {
		e.children = append(e.children, l.Children[i].element(src))
	}
	return e
}

// Switch is an inbound policy that is set on an API in the service document. Switches run
// before the policy documents of all scopes, so a document without <base /> cannot skip them.
// Only forward authentication and the header switch may change the request headers.
type Switch struct {
	step       step
	settings   string // part of the keys of cached responses
	references []Reference
}

// NewSwitch compiles an element. The problems have no position.
func NewSwitch(l Literal) (Switch, Problems) {
	c := newCompiler(Options{Library: NewLibrary(math.MaxInt64)}, ScopeAPI, &report{})
	c.path, c.isSwitch = []string{l.Name}, true
	s, _ := c.step(l.element(&source{lines: []int{0}}))
	if l.Name == "cors" {
		s.run = varyByOrigin(s.run)
	}
	return Switch{step: s, settings: fmt.Sprint(l), references: c.references}, c.report.sorted()
}

// varyByOrigin adds Vary to the responses that get no CORS headers. Otherwise a browser or a CDN
// could reuse them for an allowed origin (Fetch, "CORS protocol and HTTP caches").
// Requests from origins that are not allowed are still served.
func varyByOrigin(cors runner) runner {
	return func(ctx context.Context, r *run) error {
		before := len(r.fields)
		err := cors(ctx, r)
		if len(r.fields) == before {
			r.fields = append(r.fields, field{"Vary", "Origin"})
		}
		return err
	}
}

// At returns the switch with the key and the position that traces show.
func (s Switch) At(key, file string, line, column int) Switch {
	s.step.key, s.step.file, s.step.at = key, file, position{line, column}
	return s
}

// The callers that a rate limit switch counts separately. A request without a subscription or
// a subject is counted by its address.
const (
	ByAddress      = "address"
	BySubscription = "subscription"
	BySubject      = "subject"
	ByAPI          = "api"
)

// NewRateSwitch returns a rate-limit-by-key whose counters belong to one API, so that no
// counter-key in a document can collide with them.
func NewRateSwitch(api string, calls int, period time.Duration, by string) Switch {
	prefix := "switch\x00" + api + "\x00"
	run := func(ctx context.Context, r *run) error {
		key, protected := prefix, by == ByAPI
		switch {
		case by == ByAPI:
		case by == BySubscription && r.x.Subscription != nil:
			key, protected = prefix+"subscription\x00"+r.x.Subscription.ID, true
		case by == BySubject && r.token != nil && r.token.Subject != "":
			key = prefix + "subject\x00" + r.token.Issuer + "\x00" + r.token.Subject
		default:
			key = prefix + r.client()
		}
		return r.count(ctx, nil, Count{Key: key, Calls: calls, Period: period, N: 1, Protected: protected})
	}
	return Switch{step: step{name: "rate-limit-by-key", path: "rate-limit-by-key", scope: ScopeAPI, run: run}}
}

// WithSwitches returns a copy of an API's tree with switches, which run in the given order. t
// may be nil.
func (t *Tree) WithSwitches(list []Switch) *Tree {
	if len(list) == 0 {
		return t
	}
	if t == nil {
		t, _ = Read(Document{Text: []byte("<inbound />")}, ScopeAPI, Options{})
		t.inherit(inbound)
	}
	out := *t
	out.switches = make([]step, len(list))
	for i := range list {
		out.switches[i] = list[i].step
		out.usesHTTPCache = out.usesHTTPCache || list[i].step.name == "http-cache"
		out.references = slices.Concat(out.references, list[i].references)
		out.digest = digestWith(out.digest, list[i].settings)
	}
	return &out
}

// wholeSection runs the current section of all scopes, starting with the switches.
func (r *run) wholeSection(ctx context.Context) error {
	var switches []step
	switch r.section {
	case inbound:
		switches = r.p.switches
	case backend:
		switches = r.p.headerSwitches
	default:
	}
	if err := r.steps(ctx, switches); err != nil {
		return err
	}
	return r.part(ctx, len(r.p.levels)-1)
}

// allowOriginEarly runs the cors switch for a request that is rejected before inbound, so that
// a browser can read the response.
func (r *run) allowOriginEarly(ctx context.Context) {
	if i := slices.IndexFunc(r.p.switches, func(s step) bool { return s.name == "cors" }); i >= 0 {
		_ = r.one(ctx, &r.p.switches[i]) // the request is rejected in any case
	}
}
