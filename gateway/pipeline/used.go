package pipeline

import (
	"errors"
	"net/http"
	"sync/atomic"

	"meridian/gateway/record"
)

// resultFlags records whether any request has worked, and whether any has failed, since TakeUsed.
type resultFlags struct{ worked, failed atomic.Bool }

// mark reads the flag first, so that requests do not contend for it.
func (u *resultFlags) mark(worked bool) {
	flag := &u.failed
	if worked {
		flag = &u.worked
	}
	if !flag.Load() {
		flag.Store(true)
	}
}

// markUsed notes the result of a request for its API and operation.
func (m *match) markUsed(resp *http.Response, err error) {
	if errors.Is(err, record.ErrRelayed) { // the other gateway notes it
		return
	}
	worked := err == nil && resp.StatusCode < http.StatusBadRequest
	m.api.used.mark(worked)
	if m.op != nil {
		m.op.used.mark(worked)
	}
}

// TakeUsed reports the APIs and operations of the live generation that have received requests since the last
// call, and whether any of these has worked. For an API itself operation is empty.
func (p *Pipeline) TakeUsed(yield func(api, operation string, worked bool)) {
	g := p.live.Load()
	if g == nil {
		return
	}
	take := func(u *resultFlags, api, operation string) {
		if worked, failed := u.worked.Swap(false), u.failed.Swap(false); worked || failed {
			yield(api, operation, worked)
		}
	}
	for _, a := range g.table.apis {
		take(&a.used, a.config.Name, "")
		for _, op := range a.operations {
			take(&op.used, a.config.Name, op.name)
		}
	}
}
