package policy

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"meridian/gateway/mtls"
	"meridian/gateway/policy/expr"
)

// Host connects a running program to backends, rate limits and the clock. Tracing uses
// a Host that sends nothing.
type Host interface {
	// Forward sends x.Request to x.Target and sets x.Response. Policies see a
	// *Failure as context.LastError; any other error except ctx's is an internal
	// error. It may be called more than once per request: x.Request.HTTP.Body then
	// starts from the beginning, and the URL is as the policies left it.
	Forward(ctx context.Context, x *Exchange, f Forward) error
	// Count takes c.N calls from a rate limit, or returns why that is not allowed.
	Count(ctx context.Context, c Count) (Verdict, error)
	// Wait pauses a retry for d, which may be 0, or until ctx ends. It returns ErrNoBudget
	// immediately if another attempt is not allowed.
	Wait(ctx context.Context, d time.Duration) error
}

// Forward holds the options of forward-request. Timeout 0 is the backend's own.
type Forward struct {
	Timeout           time.Duration
	BufferRequest     bool // the request's body is in memory and may be sent again
	FollowRedirects   bool
	FailOnErrorStatus bool   // handled by this package; Forward returns the response unchanged
	HTTPVersion       string // "1", "2or1", "2"; "": the backend's own
}

// Count is one call of rate-limit or rate-limit-by-key.
type Count struct {
	Key    string
	Calls  int // allowed in Period
	Period time.Duration
	N      int  // calls to take; 0 only checks whether one would be allowed
	Later  bool // after the response: take N even if that exceeds the limit

	Protected bool // the counter belongs to a subscription, so other keys must not evict it
}

// Verdict is the state of a limit after a Count.
type Verdict struct {
	Allowed    bool
	Remaining  int
	RetryAfter time.Duration // set unless Allowed
}

// Failure is an error whose reason policies can read. A timeout (reason
// ReasonTimeout) sets context.Response with Status; after other failures
// context.Response is null until on-error.
type Failure struct {
	Reason     string        // context.LastError.Reason
	Message    string        // context.LastError.Message
	Refusal    string        // reason for Meridian-Reason, the access log and metrics; may be empty
	Text       string        // message of the response; "": Message, or for a 5xx the text of the status
	Status     int           // of the response; 0: 500, or 504 after a timeout
	RetryAfter time.Duration // 0: no Retry-After
	Header     http.Header   // further fields of the response; may be nil
}

func (f *Failure) Error() string { return f.Message }

// Reasons of context.LastError.
// ReasonClient means that the request itself was faulty, for example because its body was incomplete.
const (
	ReasonTimeout     = "Timeout"
	ReasonConnection  = "BackendConnectionFailure"
	ReasonClient      = "ClientConnectionFailure"
	ReasonExpression  = "ExpressionValueEvaluationFailure"
	ReasonRateLimit   = "RateLimitExceeded"
	ReasonErrorStatus = "BackendErrorStatusCode"  // forward-request with fail-on-error-status-code
	ReasonInvalid     = "PolicyEvaluationFailure" // a value that an element cannot use
	ReasonMissing     = "NamedValueMissing"       // an element needs a named value whose secret is not set
	ReasonMemory      = "GatewayMemoryExhausted"  // the node's memory budget for bodies is exhausted
	ReasonInternal    = "InternalError"
	ReasonOperation   = "OperationNotFound" // no API or operation matches the request
)

// Exchange is one request and its response in a Program. Context.Request is set
// by the caller; Context.Response is set when Run returns nil.
type Exchange struct {
	expr.Context
	Target Target
	Trace  func(TraceEntry)              // nil: no trace
	Locate func(backend string) *url.URL // URL of a backend by name; nil for a pool. May be nil

	// Origins identifies the URLs of each backend and pool, by name in lower case. It may be nil.
	Origins map[string]string
	// APIBackend is the backend or pool that applies if Target is empty.
	APIBackend string

	// ClientHeader holds the request headers as they were before any policy ran. It must not
	// be modified.
	ClientHeader http.Header

	Services *Services
	// DryRun is set when a request is only traced. Policies must then send, count and store
	// nothing.
	DryRun bool

	// CountedElsewhere lists the limits that have admitted and counted the call at another
	// gateway; see Counted. Only their amounts that depend on the response remain to be counted.
	CountedElsewhere []string
	counted          []callLimit
	// Relayed is set by a Host.Forward that has passed the request to another gateway. The
	// run then ends with the error of that call, and counts nothing more.
	Relayed bool
	retries int // of the retry policy that is running

	// Exceeded is set by a run that has hit a limit. It describes the first one.
	Exceeded *ExceededLimit
	// Failure is the cause of LastError, if that was a *Failure.
	Failure *Failure

	BackendCertificate *mtls.Certificate // set by authentication-certificate; if nil, the backend's own applies
	KeySet             KeySet

	veil func(string) string // hides secrets during a run; nil: no trace

	bodyHooks []func(bytes int64) // see run.afterBody
	responded bool                // the run has produced its final response
}

// Target is where set-backend-service sends the request: to a backend or pool
// by name, or to a URL instead of the API's own. If both are empty, it is the
// API's own.
type Target struct {
	Backend string
	URL     *url.URL
}
