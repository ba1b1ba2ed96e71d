package pipeline

import (
	"errors"
	"net/http"
	"sync/atomic"

	"meridian/gateway/record"
)

// resultFlags records whether any request has worked, and whether any has failed, since TakeUsed.
type resultFlags struct {
	worked, failed atomic.Bool
	everWorked     atomic.Bool // in this generation
}

// mark blames a client error on the client, unless no request has worked yet. A request without
// credentials shows nothing, because anyone can send one.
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
	case status >= http.StatusInternalServerError, status != http.StatusUnauthorized && !u.everWorked.Load():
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
