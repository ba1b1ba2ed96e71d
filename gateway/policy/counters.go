package policy

import (
	"io"
	"net/http"
	"time"

	"meridian/gateway/policy/custommetric"
	ratelimit "meridian/gateway/policy/limit"
	"meridian/gateway/policy/quota"
)

// Counters hold the state of quotas, concurrency limits, token limits and custom metrics.
type Counters struct {
	Quotas   *quota.Store
	Rates    *ratelimit.Limiter
	InFlight ratelimit.InFlight
	Metrics  custommetric.Registry
}

// NewCounters returns Counters that are neither saved nor shared with other nodes.
func NewCounters() *Counters {
	return &Counters{Quotas: quota.New("", time.Now()), Rates: ratelimit.New(ratelimit.Options{})}
}

// Reasons of context.LastError for the limits that use Counters.
const (
	ReasonQuota       = "QuotaExceeded"
	ReasonConcurrency = "ConcurrencyLimitExceeded"
	ReasonTokenRate   = "OpenAITokenLimitExceeded"
	ReasonTokenPrompt = "TokenLimitExceededAfterPrompt"
	ReasonTokenQuota  = "OpenAITokenQuotaExceeded"
)

// UsesQuotas reports whether the document uses the quota counters, which all gateways share.
func (t *Tree) UsesQuotas() bool { return t.usesQuotas }

// charges records what one request has counted, so that elements with the same key count
// it only once.
type charges struct {
	quotas map[quota.ID]int64
	slots  map[string]bool // keys of limit-concurrency
}

func (r *run) charges() *charges {
	if r.charged == nil {
		r.charged = &charges{quotas: map[quota.ID]int64{}, slots: map[string]bool{}}
	}
	return r.charged
}

// observedBody passes everything that is read from a body to a function.
type observedBody struct {
	io.ReadCloser
	observe func([]byte)
}

// Read implements io.Reader.
func (b *observedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.observe(p[:n])
	return n, err
}

// observeRequest passes the request body to a function. If the body is buffered, that
// happens immediately. Otherwise it happens as the body is sent, on any goroutine.
func (r *run) observeRequest(observe func([]byte)) (buffered bool) {
	req := r.x.Request
	if req.Rewind() {
		data, _ := req.Body(r.x.Memory, MaxBuffered) // cannot fail for a buffered body
		observe(data)
		return true
	}
	if body := req.HTTP.Body; body != nil && body != http.NoBody {
		req.HTTP.Body = &observedBody{body, observe}
	}
	return false
}
