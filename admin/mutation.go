package admin

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"meridian/admin/api"
	"meridian/internal/await"
	"meridian/internal/catalogue"
	"meridian/internal/text/duration"
	"meridian/internal/text/printable"
)

// maxWait is the longest time that a change may wait for nodes to apply it.
const maxWait = 5 * time.Minute

// MutationParams holds the parameters common to all mutating operations. It is exported
// because huma ignores unexported fields.
type MutationParams struct {
	Wait    string `query:"wait" default:"reachable" enum:"none,reachable,all" doc:"Nodes that must apply the change before the call returns"`
	Timeout string `query:"timeout" default:"10s" maxLength:"32" doc:"Maximum time to wait for those nodes, from 0s to 5m. The change stays in effect if the time runs out"`
	DryRun  bool   `query:"dryRun" doc:"Return the effect of the change without applying it"`
	IfState string `query:"ifState" maxLength:"64" doc:"The state that a dry run of this request has returned. The request fails with 412 if that has changed"`
	Key     string `header:"Idempotency-Key" maxLength:"128" pattern:"^[!-~]*$" doc:"If a caller repeats a request with the same key at the same node within a day, it is executed once"`
}

// ReasonInput holds the parameters of mutating operations that have no body. It is
// exported because huma ignores unexported fields.
type ReasonInput struct {
	Reason string   `query:"reason" maxLength:"1024"`
	Bypass []string `query:"bypass" maxItems:"8" nullable:"false" doc:"Safety checks to skip. Requires a reason"`
}

// input gives access to the MutationParams of types that embed it.
func (in *MutationParams) input() *MutationParams { return in }

// orderOf is the input of a mutating operation whose other parameters are all in the
// body.
type orderOf[B any] struct {
	MutationParams
	Body B
}

// bodilessInput is the input of a mutating operation that has neither a body nor a path parameter.
type bodilessInput struct {
	MutationParams
	ReasonInput
}

// ordered describes a requested change: its object, its reason and the function that
// executes it.
type ordered[O outcome] struct {
	target string // object, such as location/westus2
	reason string
	bypass []string
	do     changeFunc[O]
}

// changeFunc executes a change.
type changeFunc[O any] = func(context.Context, api.ChangeOptions) (O, error)

// withArg binds the argument of a source's method.
func withArg[A, O any](method func(context.Context, A, api.ChangeOptions) (O, error), a A) changeFunc[O] {
	return func(ctx context.Context, t api.ChangeOptions) (O, error) { return method(ctx, a, t) }
}

// withArgs is like withArg, for a method with two arguments.
func withArgs[A, B, O any](
	method func(context.Context, A, B, api.ChangeOptions) (O, error), a A, b B,
) changeFunc[O] {
	return func(ctx context.Context, t api.ChangeOptions) (O, error) { return method(ctx, a, b, t) }
}

// run validates the common parameters of a change, records them for the audit log and
// executes the change.
func (o *ordered[O]) run(ctx context.Context, in *MutationParams) (out O, err error) {
	if o.reason != "" && strings.TrimSpace(o.reason) == "" {
		return out, api.Errorf(api.Invalid, "reason: must not consist of only spaces")
	}
	o.reason = plainReason(o.reason)
	e := auditOf(ctx)
	e.Target, e.Reason, e.Bypass, e.DryRun = o.target, o.reason, o.bypass, in.DryRun
	timeout, err := parseTimeout(in.Timeout)
	if err != nil {
		return out, err
	}
	if err := o.validateBypass(ctx); err != nil {
		return out, err
	}
	caller := PrincipalOf(ctx)
	out, err = o.executeIf(ctx, in.IfState, api.ChangeOptions{
		By: caller.Name, Names: caller.Names, Profiles: caller.profiles(), AllowedAddresses: splitList(caller.AllowedAddresses),
		Reason: o.reason, Bypass: o.bypass, Expiring: !caller.Expires.IsZero(),
		Wait: in.Wait, Timeout: timeout, DryRun: in.DryRun, Key: in.Key,
	})
	if change, ok := any(&out).(*api.Change); ok {
		change.Findings = append(ineffectiveBypass(o.bypass), change.Findings...)
	}
	return out, err
}

func (o *ordered[O]) validateBypass(ctx context.Context) error {
	for _, rule := range o.bypass {
		if !isRule(rule) {
			return api.Errorf(api.Invalid, "bypass %.80q: must be the name of a safety check, such as minEnabledLocations", rule)
		}
	}
	if len(o.bypass) > 0 && o.reason == "" {
		return api.Errorf(api.Invalid, "bypass %q: skipping a safety check requires a reason", o.bypass)
	}
	return checkBypass(ctx, o.bypass)
}

// ineffectiveBypass warns about the names that skip no safety check. They are not refused, because
// scripts that contain one have to keep working, especially in an emergency.
func ineffectiveBypass(names []string) (out []api.Finding) {
	for _, name := range names {
		advice := "must be one of " + strings.Join(catalogue.Skippable(), ", ")
		switch check, known := catalogue.CheckOf(name); {
		case known && check.Scope != catalogue.OfDrill:
			continue
		case known:
			advice = "only force skips the checks before a drill"
		}
		out = append(out, api.Finding{
			Rule: api.FindingUnknownCheck, Severity: catalogue.Warning,
			Text: fmt.Sprintf("bypass %q has no effect: %s", name, advice),
		})
	}
	return out
}

// plainReason replaces the line breaks, special spaces and invisible characters of pasted text, which
// nodes do not accept in an override. A reason must not keep anyone from disabling a location.
func plainReason(reason string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case printable.Rune(r):
			return r
		case unicode.IsSpace(r) || unicode.IsControl(r):
			return ' '
		}
		return -1
	}, reason)
}

// isRule reports whether the name of a safety rule to bypass is well-formed.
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

// outcome is the result of a mutating operation.
type outcome interface{ Ordered() api.Change }

// orderAnswer is the response to a mutating operation. Its status is 200 if the wait
// condition is met, and 202 if it is not met yet.
type orderAnswer[O outcome] struct {
	Status   int
	Location string `header:"Location" doc:"With status 202, the URL at which to poll the progress of the change"`
	ETag     string `header:"ETag" hidden:"true"`
	Body     O
}

func newOrderAnswer[O outcome](out O) *orderAnswer[O] {
	a := &orderAnswer[O]{Status: http.StatusOK, Body: out}
	if tag := out.Ordered().ETag; tag != "" {
		a.ETag = `"` + tag + `"`
	}
	if c := out.Ordered(); !c.Reached && !c.Noop && !c.DryRun {
		if a.Status = http.StatusAccepted; c.ID != "" {
			a.Location = "/v1/changes/" + url.PathEscape(c.ID)
		}
	}
	return a
}

// order registers a mutating operation. Unlike add, it extends the deadline by the time
// spent waiting for nodes, returns the stored result for a repeated Idempotency-Key,
// and may respond with 202.
func order[I any, P interface {
	*I
	input() *MutationParams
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
		out, err := once(ctx, r.replays, s, in, terms.Key, func() (O, error) {
			o := read(in)
			out, err := o.run(ctx, terms)
			if isNotFound(err) {
				// The caller may have seen the object at a node that applied the newest plan sooner.
				r.sources.AwaitPlan(ctx)
				return o.run(ctx, terms)
			}
			return out, err
		})
		if err != nil {
			return nil, faultOf(ctx, r.log, err)
		}
		noteChange(auditOf(ctx), out.Ordered())
		return newOrderAnswer(out), nil
	})
}

// isNotFound reports whether a request was rejected because its object does not exist.
func isNotFound(err error) bool {
	fault, ok := errors.AsType[*api.Error](err)
	return ok && fault.Kind == api.NotFound
}

// patient returns a context for a handler that waits for nodes. The context ends after
// the wait timeout plus the normal handler timeout, or when the server shuts down. The
// connection's deadlines are extended to match.
func (r *routes) patient(ctx context.Context, timeout string) (context.Context, func()) {
	wait, _ := parseTimeout(timeout) // run refuses an invalid value
	total := wait + r.limits.Handle
	if c, ok := ctx.Value(controlKey{}).(*http.ResponseController); ok {
		// If setting a deadline fails, the response may be cut short.
		_ = c.SetReadDeadline(time.Time{})
		_ = c.SetWriteDeadline(time.Now().Add(total + r.limits.Write))
	}
	ctx, cancel := context.WithTimeout(ctx, total)
	go func() {
		select {
		case <-r.closing:
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

// controlKey is the context key for the connection's controller.
type controlKey struct{}

// withControl lets handlers set the deadlines of their connection.
func withControl(ctx huma.Context, next func(huma.Context)) {
	_, w := humago.Unwrap(ctx)
	next(huma.WithValue(ctx, controlKey{}, http.NewResponseController(w)))
}

const (
	maxReplays = 1024           // maximum number of stored results
	replayLife = 24 * time.Hour // how long a result is stored
)

// replays stores the results of mutating requests in memory by Idempotency-Key, so that
// a request that is retried after a lost response is not executed twice.
type replays struct {
	mu   sync.Mutex
	kept map[replayKey]*replay
	keys []replayKey // oldest first
}

// replayKey identifies a request. Keys are scoped to the caller and its permissions,
// because a token can be replaced by a more limited one of the same name.
type replayKey struct {
	caller Principal
	key    string
}

// replay is one mutating request and its result.
type replay struct {
	sum  [sha256.Size]byte // hash of the request
	at   time.Time
	done chan struct{} // closed once out and err are set
	out  any
	err  error
}

func newReplays() *replays { return &replays{kept: map[replayKey]*replay{}} }

// begin returns the entry for a key and whether it is new. If it is new, the caller
// must execute the request.
func (r *replays) begin(k replayKey, sum [sha256.Size]byte) (p *replay, fresh bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	for len(r.keys) > 0 && now.Sub(r.kept[r.keys[0]].at) > replayLife {
		delete(r.kept, r.keys[0])
		r.keys = r.keys[1:]
	}
	if p, ok := r.kept[k]; ok {
		return p, false
	}
	if len(r.keys) >= maxReplays {
		r.evict()
	}
	p = &replay{sum: sum, at: now, done: make(chan struct{})}
	r.kept[k] = p
	r.keys = append(r.keys, k)
	return p, true
}

// evict drops the oldest result of the caller that has the most, so that one caller cannot
// make the retries of others run twice. The caller must hold r.mu.
func (r *replays) evict() {
	count, most := map[Principal]int{}, 0
	for _, k := range r.keys {
		count[k.caller]++
		most = max(most, count[k.caller])
	}
	i := slices.IndexFunc(r.keys, func(k replayKey) bool { return count[k.caller] == most })
	delete(r.kept, r.keys[i])
	r.keys = slices.Delete(r.keys, i, i+1)
}

// end stores a result. If the request was rejected, it drops the entry so that the
// request can be retried.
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

// once executes a request, or returns the result of an identical request with the same
// key. If that request is still in flight, once waits for it.
func once[O any](ctx context.Context, r *replays, s spec, in any, key string, do func() (O, error)) (O, error) {
	if key == "" || s.unkept {
		return do()
	}
	var none O
	order, err := json.Marshal(in)
	if err != nil {
		return none, fmt.Errorf("encoding the request: %w", err)
	}
	k := replayKey{caller: PrincipalOf(ctx), key: key}
	k.caller.Expires = time.Time{} // a retry may use a renewed credential
	sum := sha256.Sum256(append([]byte(s.id+"\n"), order...))
	p, fresh := r.begin(k, sum)
	if fresh {
		return carryOut(r, k, p, do)
	}
	if p.sum != sum {
		return none, api.Errorf(api.Invalid, "Idempotency-Key %q was already used for a different request", key)
	}
	if await.Done(ctx, p.done) != nil {
		return none, ctx.Err()
	}
	if p.err != nil {
		return none, p.err
	}
	return p.out.(O), nil // the same operation, so the same type
}

// carryOut executes a new request. Callers waiting for its result get one even if it
// panics.
func carryOut[O any](r *replays, k replayKey, p *replay, do func() (O, error)) (out O, err error) {
	err = api.Errorf(api.Internal, "the request was not executed")
	defer func() { r.end(k, p, out, err) }()
	return do()
}
