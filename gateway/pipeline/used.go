package pipeline

import (
	"cmp"
	"errors"
	"net/http"
	"sync/atomic"
	"time"

	"meridian/gateway/record"
)

// busyWithin is how recently a request must have worked before a change for its API to have been busy.
const busyWithin = 30 * time.Second

// resultFlags records the results of the requests for an API or an operation.
type resultFlags struct {
	*recentResults
	everWorked atomic.Bool // in this generation
	wasBusy    bool        // just before this generation
}

// recentResults says whether any request has worked, and whether any has failed, since TakeUsed.
type recentResults struct {
	worked, failed atomic.Bool
	workedAt       atomic.Pointer[time.Time] // when TakeUsed last found that one has worked
}

// mark blames a client error on the client, unless such errors have replaced steady traffic.
func (u *resultFlags) mark(status int) {
	set := func(flag *atomic.Bool) {
		if !flag.Load() { // so that requests do not contend for it
			flag.Store(true)
		}
	}
	switch {
	case status < http.StatusBadRequest:
		set(&u.worked)
		set(&u.everWorked)
	case status >= http.StatusInternalServerError, u.wasBusy && !u.everWorked.Load():
		set(&u.failed)
	}
}

// markUsed notes the result of a request for its API and operation.
func (m *match) markUsed(resp *http.Response, err error) {
	if errors.Is(err, record.ErrRelayed) { // the other gateway notes it
		return
	}
	status := http.StatusBadGateway
	if err == nil {
		status = resp.StatusCode
	}
	m.api.used.mark(status)
	if m.op != nil {
		m.op.used.mark(status)
	}
}

// TakeUsed reports the APIs and operations of the live generation that have received requests since the last
// call, and whether any of these has worked. For an API itself operation is empty.
func (p *Pipeline) TakeUsed(yield func(api, operation string, worked bool)) {
	p.live.Load().eachResultFlags(func(u *resultFlags, api, operation string) {
		if worked, failed := u.worked.Swap(false), u.failed.Swap(false); worked || failed {
			if worked {
				u.workedAt.Store(new(time.Now()))
			}
			yield(api, operation, worked)
		}
	})
}

// shareResults makes g continue the recent results of before, on which requests may still be running.
func (g *generation) shareResults(before *generation) {
	known := map[[2]string]*recentResults{}
	before.eachResultFlags(func(u *resultFlags, api, operation string) {
		known[[2]string{api, operation}] = u.recentResults
	})
	g.eachResultFlags(func(u *resultFlags, api, operation string) {
		u.recentResults = cmp.Or(known[[2]string{api, operation}], &recentResults{})
		at := u.workedAt.Load()
		u.wasBusy = u.worked.Load() || at != nil && time.Since(*at) < busyWithin
	})
}

// eachResultFlags accepts a nil generation.
func (g *generation) eachResultFlags(f func(u *resultFlags, api, operation string)) {
	if g == nil {
		return
	}
	for _, a := range g.table.apis {
		f(&a.used, a.config.Name, "")
		for _, op := range a.operations {
			f(&op.used, a.config.Name, op.name)
		}
	}
}
