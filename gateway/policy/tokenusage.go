package policy

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"
	"sync"

	"meridian/gateway/policy/coding"
	"meridian/gateway/policy/expr"
	"meridian/gateway/policy/llm"
	"meridian/gateway/policy/quota"
)

// maxMeteredResponse is the largest response that is buffered so that outbound can see its
// usage. A larger one is counted while it is sent.
const maxMeteredResponse = 4 << 20

// tokenUsage measures the tokens of one request for all token limits and token metrics.
type tokenUsage struct {
	request      *llm.Meter
	attempts     []tokenAttempt
	budgets      map[string]bool                // keys that already have a consumer
	quotas       []tokenBudget                  // those of the budgets that have a period
	holds        []func()                       // release the estimated prompt
	consumers    []func(prompt, completion int) // receive each token once, on any goroutine
	afterAttempt []func()                       // run after each response from a backend

	mu                 sync.Mutex
	prompt, completion int // already passed to the consumers
}

// tokenAttempt is one call to a backend.
type tokenAttempt struct {
	response *llm.Meter // nil if the gateway stopped waiting for the response
	// reportedOnly is set for errors and for reads of stored data, whose text is not estimated.
	reportedOnly bool
	onlyCounts   bool // see llm.OnlyCounts
	streamedPost bool // the charge is not known until the response has been sent
	prepaid      int  // tokens of this response that earlier requests were charged
}

// defaultDeposit replaces max_output_tokens in a background request that has none. That many
// tokens are charged in advance, because the usage is not known unless the client fetches it.
// The real usage can exceed the deposit, also because stored context or tools add to the prompt.
const defaultDeposit = 4096

// tokens returns the charge for the attempt so far.
// Reported usage includes cached prompt tokens. A success without usage costs the estimated prompt and
// completion. A disconnect or a timeout before the headers costs the estimated prompt, and so does a response
// in a coding that cannot be read. Errors and stored data without usage cost nothing, and neither do requests
// that only count tokens or that reach no backend.
func (a *tokenAttempt) tokens(request llm.Usage) (prompt, completion int) {
	var used llm.Usage
	if a.response != nil {
		used = a.response.Usage()
	}
	if a.reportedOnly && used.Prompt == 0 || a.onlyCounts && used.Completion == 0 {
		return 0, 0
	}
	prompt, completion = cmp.Or(used.Prompt, request.Prompt), used.Completion
	if used.Pending {
		completion = max(completion, cmp.Or(request.MaxOutput, defaultDeposit))
	}
	return max(prompt-a.prepaid, 0), max(completion-max(a.prepaid-prompt, 0), 0)
}

// chargeOnce keeps a stored response from being charged each time it is fetched. Its charges
// are recorded in a quota counter, so at worst it is charged again after that counter is gone.
// That happens on another day (UTC), or at another gateway while the plan has no quota. Fetching a response
// with "background": false costs nothing.
// A response that is fetched as a stream is charged again, because only buffered responses get here.
func (a *tokenAttempt) chargeOnce(r *run, request llm.Usage) {
	used, fetched := a.response.Usage(), r.x.Request.HTTP.Method == http.MethodGet && r.x.Request.HTTP.ContentLength == 0
	switch {
	case fetched && used.Foreground:
		a.prepaid = used.Prompt + used.Completion
	case used.ID != "" && (fetched || used.Pending || used.Background):
		quotas, id := r.x.Services.Counters.Quotas, quota.Calendar("Daily", r.now()).ID("response\x00"+r.x.API.ID+"\x00"+used.ID)
		if fetched {
			a.prepaid = int(quotas.Used(id))
		}
		if prompt, completion := a.tokens(request); prompt+completion > 0 {
			quotas.Add(id, int64(prompt+completion), maxQuota)
		}
	}
}

// meterTokens returns the request's tokenUsage. The first call estimates the prompt.
// A body larger than MaxBuffered is counted while it is sent, so its prompt is not checked in advance.
func (r *run) meterTokens() (*tokenUsage, error) {
	if r.tokens != nil {
		return r.tokens, nil
	}
	req := r.x.Request
	if req.HTTP.Body != http.NoBody && !llm.HasType(req.HTTP.Header, "multipart/form-data") {
		_, err := req.Body(r.x.Memory, MaxBuffered)
		if err = bufferingError(err, ReasonClient, http.StatusBadRequest); err != nil {
			return nil, err
		}
	}
	u := &tokenUsage{request: llm.NewRequestMeter(req.HTTP.Header), budgets: map[string]bool{}}
	if r.observeRequest(u.request.Scan) || r.x.DryRun {
		u.request.Close()
	}
	r.tokens = u
	r.afterBody(func(int64) { u.finish(r) })
	return u, nil
}

// bufferingError converts an error from buffering a body. It returns nil if the body is
// merely too long, because it can then still be streamed.
func bufferingError(err error, reason string, status int) error {
	switch failed, _ := errors.AsType[*expr.Error](err); {
	case err == nil, failed != nil && failed.Budget:
		return err
	case failed != nil && failed.Kind == expr.Limit:
		return nil
	}
	return &Failure{Reason: reason, Message: "reading the body: " + err.Error(), Status: status}
}

// forward sends the request, and measures its tokens unless u is nil.
func (u *tokenUsage) forward(ctx context.Context, r *run, f Forward) error {
	send := func() error { return r.forwardThroughCache(ctx, f) }
	if u == nil || r.x.DryRun {
		return r.waits(send)
	}
	coding.Restrict(r.x.Request.HTTP.Header) // a client could otherwise hide its usage by asking for Brotli
	err := r.waits(send)
	if err == nil {
		return u.measure(r)
	}
	if failure, _ := errors.AsType[*Failure](err); ctx.Err() != nil || failure != nil && failure.Reason == ReasonTimeout {
		u.attempts = append(u.attempts, tokenAttempt{}) // the model has probably read the prompt
	}
	return err
}

// measure counts the current response, or arranges for it to be counted as it is sent.
func (u *tokenUsage) measure(r *run) (err error) {
	if r.x.Response == nil || r.x.Response.HTTP.StatusCode == http.StatusSwitchingProtocols {
		return nil
	}
	resp := r.x.Response.HTTP
	meter := llm.NewResponseMeter(resp.Header)
	req := r.x.Request.HTTP
	readsStored := req.Method != http.MethodPost && req.ContentLength == 0 && !llm.HasType(resp.Header, "text/event-stream")
	u.attempts = append(u.attempts, tokenAttempt{
		response: meter, reportedOnly: readsStored || resp.StatusCode >= http.StatusMultipleChoices, onlyCounts: llm.OnlyCounts(req.URL.Path),
	})
	var data []byte
	streamed := u.streamed(r)
	if !streamed {
		data, err = r.x.Response.Body(r.x.Memory, maxMeteredResponse)
	}
	if streamed || err != nil {
		u.attempts[len(u.attempts)-1].streamedPost = req.Method == http.MethodPost
		resp.Body = &observedBody{resp.Body, func(p []byte) {
			if meter.Scan(p); meter.Usage().Final { // a client may send its next request on seeing this event
				u.charge()
			}
		}}
	} else {
		meter.Scan(data)
		meter.Close()
		u.attempts[len(u.attempts)-1].chargeOnce(r, u.request.Usage())
		u.settleDeposit(r, &u.attempts[len(u.attempts)-1])
		u.charge()
	}
	for _, update := range u.afterAttempt {
		update()
	}
	return bufferingError(err, ReasonConnection, http.StatusBadGateway)
}

// streamed reports whether the current response must be passed on as it arrives.
func (u *tokenUsage) streamed(r *run) bool {
	resp := r.x.Response.HTTP
	if resp.ContentLength > maxMeteredResponse || llm.HasType(resp.Header, "text/event-stream") {
		return true
	}
	asked := u.request.Usage().Stream || strings.HasSuffix(r.x.Request.HTTP.URL.Path, ":streamGenerateContent")
	return resp.ContentLength < 0 && (asked || !llm.HasType(resp.Header, "application/json"))
}

// total returns the tokens of all attempts so far.
func (u *tokenUsage) total() (prompt, completion int) {
	for _, a := range u.attempts {
		p, c := a.tokens(u.request.Usage())
		prompt, completion = prompt+p, completion+c
	}
	return prompt, completion
}

// charge passes the tokens that have not been charged yet to the consumers.
func (u *tokenUsage) charge() {
	prompt, completion := u.total()
	u.mu.Lock()
	prompt, completion = max(prompt-u.prompt, 0), max(completion-u.completion, 0)
	u.prompt, u.completion = u.prompt+prompt, u.completion+completion
	u.mu.Unlock()
	if prompt+completion > 0 {
		for _, consume := range u.consumers {
			consume(prompt, completion)
		}
	}
}

func (u *tokenUsage) finish(r *run) {
	u.request.Close()
	for _, a := range u.attempts {
		if a.response != nil {
			a.response.Close()
		}
		if a.streamedPost {
			a.chargeOnce(r, u.request.Usage())
			u.settleDeposit(r, &a)
		}
	}
	u.charge()
}

// releaseIfUnused releases the estimate of a request that was refused or has failed.
func (u *tokenUsage) releaseIfUnused() {
	if prompt, _ := u.total(); prompt == 0 {
		for _, release := range u.holds {
			release()
		}
	}
}
