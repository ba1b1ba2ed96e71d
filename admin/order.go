package admin

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"meridian/admin/api"
	"meridian/internal/text/duration"
)

// maxWait is the longest time an order may wait for nodes.
const maxWait = 5 * time.Minute

// OrderInput are the parameters of every mutating operation. The type is
// exported because huma looks at exported fields only.
type OrderInput struct {
	Wait    string `query:"wait" default:"reachable" enum:"none,reachable,all" doc:"Nodes that must apply the change before the call returns"`
	Timeout string `query:"timeout" default:"10s" maxLength:"32" doc:"Maximum time to wait for those nodes, from 0s to 5m. The change stays in effect if the time runs out"`
	DryRun  bool   `query:"dryRun" doc:"Return the effect of the change without applying it"`
	Key     string `header:"Idempotency-Key" maxLength:"128" pattern:"^[!-~]*$" doc:"If a caller repeats a request with the same key at the same node within a day, it is executed once"`
}

// ReasonInput are the parameters of mutating operations without a body. The type
// is exported because huma looks at exported fields only.
type ReasonInput struct {
	Reason string   `query:"reason" maxLength:"1024"`
	Bypass []string `query:"bypass" maxItems:"8" nullable:"false" doc:"Safety checks to skip. Requires a reason"`
}

// input gives access to the OrderInput of types that embed it.
func (in *OrderInput) input() *OrderInput { return in }

// orderOf is an order whose other parameters are all in its body.
type orderOf[B any] struct {
	OrderInput
	Body B
}

// ordered is an order: its object, the reason, and the function that carries it
// out.
type ordered[O outcome] struct {
	target string // object, such as location/westus2
	reason string
	bypass []string
	do     func(context.Context, api.Terms) (O, error)
}

// run checks the terms of an order, records them for the audit log, and carries
// it out.
func (o *ordered[O]) run(ctx context.Context, in *OrderInput) (out O, err error) {
	e := auditOf(ctx)
	e.Target, e.Reason, e.Bypass, e.DryRun = o.target, o.reason, o.bypass, in.DryRun
	timeout, err := parseTimeout(in.Timeout)
	if err != nil {
		return out, err
	}
	for _, rule := range o.bypass {
		if !isRule(rule) {
			return out, api.Errorf(api.Invalid, "bypass %.80q: must be the name of a safety check, such as minEnabledLocations", rule)
		}
	}
	if len(o.bypass) > 0 && o.reason == "" {
		return out, api.Errorf(api.Invalid, "bypass %q: skipping a safety check requires a reason", o.bypass)
	}
	caller := PrincipalOf(ctx)
	return o.do(ctx, api.Terms{
		By: caller.Name, Names: caller.Names, Reason: o.reason, Bypass: o.bypass,
		Wait: in.Wait, Timeout: timeout, DryRun: in.DryRun, Key: in.Key,
	})
}

// isRule reports whether a rule to bypass has the form of a name.
func isRule(name string) bool {
	return name != "" && len(name) <= 64 && !strings.ContainsFunc(name, func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && r != '_'
	})
}

// parseTimeout parses how long to wait for nodes.
func parseTimeout(text string) (time.Duration, error) {
	d, err := duration.Parse(text)
	if err != nil || d < 0 || d > maxWait {
		return 0, api.Errorf(api.Invalid, "timeout %.40q: must be between 0s and %v", text, maxWait)
	}
	return d, nil
}

// outcome is the answer of an order.
type outcome interface{ Ordered() api.Change }

// orderAnswer has status 200 if the condition that was waited for is met, 202
// if it is not yet.
type orderAnswer[O outcome] struct {
	Status   int
	Location string `header:"Location" doc:"With status 202, the URL at which to poll the progress of the change"`
	Body     O
}

func newOrderAnswer[O outcome](out O) *orderAnswer[O] {
	a := &orderAnswer[O]{Status: http.StatusOK, Body: out}
	if c := out.Ordered(); !c.Reached && !c.Noop && !c.DryRun {
		a.Status, a.Location = http.StatusAccepted, "/v1/changes/"+url.PathEscape(c.ID)
	}
	return a
}

// order registers a mutating operation: as add, but it may take the time that
// the order waits, a repeated Idempotency-Key is answered without carrying the
// order out again, and the answer may be 202.
func order[I any, P interface {
	*I
	input() *OrderInput
}, O outcome](r *routes, s spec, read func(P) ordered[O]) {
	schema := r.huma.OpenAPI().Components.Schemas.Schema(reflect.TypeFor[O](), true, "")
	content := map[string]*huma.MediaType{"application/json": {Schema: schema}}
	s.responses = map[string]*huma.Response{
		"200": {Description: "The requested nodes have applied the change, nothing had to change, or this was a dry run", Content: content},
		"202": {
			Description: "Accepted, but not yet applied on all requested nodes", Content: content,
			Headers: map[string]*huma.Param{"Location": {Description: "URL at which to poll the progress of the change", Schema: &huma.Schema{Type: huma.TypeString}}},
		},
	}
	op := r.operation(s)
	op.Middlewares = append(op.Middlewares, withControl)
	huma.Register(r.huma, op, func(ctx context.Context, in *I) (*orderAnswer[O], error) {
		terms := P(in).input()
		ctx, done := r.patient(ctx, terms.Timeout)
		defer done()
		out, err := once(ctx, r.replays, s, in, terms.Key, func() (out O, err error) {
			if err = s.needs.absent(); err != nil {
				return out, err
			}
			o := read(in)
			return o.run(ctx, terms)
		})
		if err != nil {
			return nil, faultOf(ctx, r.log, err)
		}
		noteChange(auditOf(ctx), out.Ordered())
		return newOrderAnswer(out), nil
	})
}

// patient returns a context for a handler that waits for nodes: it ends when
// the time for that plus the time of every handler is over, or when the server
// shuts down. The connection's deadlines are set to it.
func (r *routes) patient(ctx context.Context, timeout string) (context.Context, func()) {
	wait, _ := parseTimeout(timeout) // run refuses an invalid value
	total := wait + r.limits.Handle
	if c, ok := ctx.Value(controlKey{}).(*http.ResponseController); ok {
		// If setting a deadline fails, the answer may be cut short.
		_ = c.SetReadDeadline(time.Time{})
		_ = c.SetWriteDeadline(time.Now().Add(total + r.limits.Write))
	}
	ctx, cancel := context.WithTimeout(ctx, total)
	var watch sync.WaitGroup
	watch.Go(func() {
		select {
		case <-r.closing:
			cancel()
		case <-ctx.Done():
		}
	})
	return ctx, func() {
		cancel()
		watch.Wait()
	}
}

// controlKey is the context's key of the connection's controller.
type controlKey struct{}

// withControl lets handlers set the deadlines of their connection.
func withControl(ctx huma.Context, next func(huma.Context)) {
	_, w := humago.Unwrap(ctx)
	next(huma.WithValue(ctx, controlKey{}, http.NewResponseController(w)))
}

const (
	maxReplays = 1024           // outcomes kept; the oldest are dropped
	replayLife = 24 * time.Hour // of an outcome
)

// replays keeps the outcomes of orders by Idempotency-Key, in memory: an order
// that a caller repeats because it got no answer is not carried out again.
type replays struct {
	mu   sync.Mutex
	kept map[replayKey]*replay
	keys []replayKey // in the order they came
}

// replayKey identifies an order: each caller has its own keys.
type replayKey struct{ caller, key string }

// replay is one order and its outcome.
type replay struct {
	sum  [sha256.Size]byte // of the order
	at   time.Time
	done chan struct{} // closed when out and err are there
	out  any
	err  error
}

func newReplays() *replays { return &replays{kept: map[replayKey]*replay{}} }

// begin returns the order under a key, and whether it is new: then the caller
// of begin carries it out.
func (r *replays) begin(k replayKey, sum [sha256.Size]byte) (p *replay, fresh bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	for len(r.keys) > 0 && (len(r.keys) >= maxReplays || now.Sub(r.kept[r.keys[0]].at) > replayLife) {
		delete(r.kept, r.keys[0])
		r.keys = r.keys[1:]
	}
	if p, ok := r.kept[k]; ok {
		return p, false
	}
	p = &replay{sum: sum, at: now, done: make(chan struct{})}
	r.kept[k] = p
	r.keys = append(r.keys, k)
	return p, true
}

// end keeps an outcome, or drops the order if it was refused, so that it can be
// tried again.
func (r *replays) end(k replayKey, p *replay, out any, err error) {
	p.out, p.err = out, err
	close(p.done)
	if err == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.kept[k] != p {
		return // it was dropped to make room for others
	}
	delete(r.kept, k)
	r.keys = slices.DeleteFunc(r.keys, func(other replayKey) bool { return other == k })
}

// once carries an order out, or returns the outcome of the same order under the
// same key. It waits for one that is being carried out.
func once[O any](ctx context.Context, r *replays, s spec, in any, key string, do func() (O, error)) (O, error) {
	if key == "" || s.unkept {
		return do()
	}
	var none O
	order, err := json.Marshal(in)
	if err != nil {
		return none, fmt.Errorf("encoding the request: %w", err)
	}
	k := replayKey{caller: PrincipalOf(ctx).Name, key: key}
	sum := sha256.Sum256(append([]byte(s.id+"\n"), order...))
	p, fresh := r.begin(k, sum)
	if fresh {
		return carryOut(r, k, p, do)
	}
	if p.sum != sum {
		return none, api.Errorf(api.Invalid, "Idempotency-Key %q was already used for a different request", key)
	}
	select {
	case <-p.done:
	case <-ctx.Done():
		return none, ctx.Err()
	}
	if p.err != nil {
		return none, p.err
	}
	return p.out.(O), nil // the same operation, so the same type
}

// carryOut carries out a new order; callers that wait for its outcome get one
// even if it panics.
func carryOut[O any](r *replays, k replayKey, p *replay, do func() (O, error)) (out O, err error) {
	err = api.Errorf(api.Internal, "the request was not executed")
	defer func() { r.end(k, p, out, err) }()
	return do()
}
