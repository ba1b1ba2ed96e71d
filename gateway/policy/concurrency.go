package policy

import (
	"context"
	"fmt"
	"net/http"
	"time"
)

// concurrencyKind is <limit-concurrency>, which limits how many requests of this gateway
// can be inside it at the same time.
func concurrencyKind() kind {
	return kind{
		name: "limit-concurrency", in: everywhere, content: elements,
		attributes: []attr{
			{name: "key", required: true, code: true, client: true, refers: RefKey},
			{name: "max-count", required: true, want: wantNumber, min: 1, max: 1 << 30},
		},
		compile: func(c *compiler, e *element, t terms) runner {
			if len(e.children) == 0 {
				c.warn(e.src, e.at, "<limit-concurrency> is empty, so it limits nothing; put <forward-request> inside it")
			}
			o := &concurrencyLimit{t: t, steps: c.steps(e.children)}
			c.flow = nestedFlow(o.steps)
			return o.run
		},
	}
}

type concurrencyLimit struct {
	t     terms
	steps []step
}

func (o *concurrencyLimit) run(ctx context.Context, r *run) error {
	key, most := "concurrency\x00"+o.t["key"].ofClient(r), o.t["max-count"].number(r, 1)
	slots := r.charges().slots
	if slots[key] { // held by an enclosing element or an earlier attempt
		return r.steps(ctx, o.steps)
	}
	release, ok := r.hold(key, 1, most)
	if !ok {
		return &Failure{
			Reason: ReasonConcurrency, Refusal: "concurrency_limit", Status: http.StatusTooManyRequests, RetryAfter: time.Second,
			Message: "Concurrency limit is exceeded. Try again later.",
		}
	}
	if r.x.Trace != nil {
		r.note(fmt.Sprintf("within the limit of %d concurrent requests", most))
	}
	slots[key] = true
	before := r.x.Response
	err := r.steps(ctx, o.steps)
	// After a new response, the backend is busy until the body has been sent.
	if err != nil || r.x.Response == before {
		delete(slots, key)
		release()
	}
	return err
}

// hold holds n of a key until release is called or the request ends. It fails if the total
// would exceed the limit, or has already reached it.
func (r *run) hold(key string, n, limit int) (release func(), ok bool) {
	inFlight := &r.x.Services.Counters.InFlight
	if r.x.DryRun || n == 0 {
		return func() {}, inFlight.Held(key)+max(n, 1) <= limit
	}
	if release, ok = inFlight.Acquire(key, n, limit); ok {
		r.afterBody(func(int64) { release() })
	}
	return release, ok
}
