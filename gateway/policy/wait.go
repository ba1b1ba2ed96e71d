package policy

import (
	"context"
	"errors"
	"iter"
	"sync"

	"meridian/internal/panics"
)

// maxWaitBranches is the number of children that a <wait> may have.
const maxWaitBranches = 64

// waitKind is <wait>, which runs its children concurrently.
// An error in one child cancels the others, and a canceled child sets no variables. In traces and offline
// runs, for="any" runs only the first child.
//
// Each child is a coroutine, so only one of them uses the state of the request at a time.
// A child is suspended in run.await, and only the network calls run in parallel.
func waitKind() kind {
	return kind{
		name: "wait", in: everywhere, content: elements,
		attributes: []attr{{name: "for", code: true, want: wantChoice, choices: []string{"all", "any"}}},
		compile:    compileWait,
	}
}

func compileWait(c *compiler, e *element, t terms) runner {
	if !c.only(e, "send-request", "cache-lookup-value", "choose") {
		return nil
	}
	if len(e.children) > maxWaitBranches {
		c.refuse(e.src, e.at, "<wait> has %d children; the maximum is %d", len(e.children), maxWaitBranches)
		return nil
	}
	branches := c.steps(e.children)
	c.flow = func(a *analysis, s *flowState) *flowState {
		for i := range branches { // any branch may be abandoned
			s = join(s, a.steps(branches[i:i+1], s.clone()))
		}
		return s
	}
	return func(ctx context.Context, r *run) error {
		needed, mode := len(branches), t["for"].choice(r, "all")
		if mode == "any" {
			needed = min(needed, 1)
		}
		_ = r.did("waiting for " + mode)
		if r.x.DryRun || r.x.Services.simulated { // keep the result reproducible
			return r.steps(ctx, branches[:needed])
		}
		return r.concurrently(ctx, branches, needed)
	}
}

// networkCall is a blocking call that does not use the state of the request.
type networkCall func(context.Context)

// errAbandoned unwinds a branch whose result is no longer needed.
var errAbandoned = errors.New("the branch of <wait> was abandoned")

// await makes a network call. Inside <wait>, other branches run in the meantime.
func (r *run) await(ctx context.Context, call networkCall) {
	if r.suspend == nil {
		_ = r.waits(func() error { call(ctx); return nil })
		return
	}
	restore := r.savePosition()
	resumed := r.suspend(call)
	restore()
	if !resumed {
		must(errAbandoned)
	}
}

// savePosition returns a function that restores the fields that differ between branches.
func (r *run) savePosition() (restore func()) {
	step, level, depth, into, call, suspend := r.step, r.level, r.depth, r.into, r.call, r.suspend
	return func() { r.step, r.level, r.depth, r.into, r.call, r.suspend = step, level, depth, into, call, suspend }
}

// concurrently runs branches until the needed number have finished or one has failed.
func (r *run) concurrently(ctx context.Context, branches []step, needed int) error {
	restore := r.savePosition()
	ready := make(chan int, len(branches))
	results, recovered := make([]error, len(branches)), make([]any, len(branches))
	resume, abandon := make([]func() (networkCall, bool), len(branches)), make([]func(), len(branches))
	for i := range branches {
		resume[i], abandon[i] = iter.Pull(func(yield func(networkCall) bool) {
			defer func() {
				if p := recover(); p != nil {
					panic(panics.WithStack(p)) // iter.Pull raises it again in the caller
				}
			}()
			r.suspend = yield
			results[i] = r.one(ctx, &branches[i])
		})
		ready <- i
	}
	var calls sync.WaitGroup
	callCtx, cancel := context.WithCancel(ctx)
	defer func() {
		cancel()
		calls.Wait()
		failed := r.failed
		for _, stop := range abandon {
			stop()
		}
		r.failed = failed
		restore()
	}()
	for needed > 0 {
		next := -1
		r.await(ctx, func(ctx context.Context) {
			select {
			case next = <-ready:
			case <-ctx.Done():
			}
		})
		if next < 0 {
			return ctx.Err()
		}
		if recovered[next] != nil {
			panic(recovered[next]) // on the request's goroutine, where it ends only this request
		}
		call, suspended := resume[next]()
		restore()
		switch {
		case suspended:
			calls.Go(func() {
				defer func() {
					recovered[next] = panics.WithStack(recover())
					ready <- next
				}()
				call(callCtx)
			})
		case results[next] != nil:
			return results[next]
		default:
			needed--
		}
	}
	return nil
}
