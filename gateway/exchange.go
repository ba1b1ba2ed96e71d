package gateway

import (
	"cmp"
	"net/http"
	"net/http/httptrace"
	"time"

	"meridian/gateway/record"
)

// exchange is one request and its answer, with memory for everything both need:
// it is one allocation, and is not reused.
type exchange struct {
	g       *Gateway
	in      *http.Request // as received from the server; its header is also that of r
	r       *http.Request // the request that is forwarded
	w       *answer
	conn    *conn
	body    *body // nil: none
	arrival Arrival
	origin  *origin // the URL in the Forwarded fields of a trusted proxy; nil: there are none
	trace   string  // a new traceparent; "": the request has one
	traceID string
	route   Route
	start   time.Time
	outcome Outcome
	reason  Reason // of a refusal
	period  *period
	broken  bool // its answer was interrupted
	last    bool // the connection closes after it
	served  record.Record

	early       earlyAnswers
	hooks       httptrace.ClientTrace
	ctx         attention
	fieldValues [reusedFields]string
	writer      answer
	reader      body
}

// Record implements record.Holder.
func (x *exchange) Record() *record.Record { return &x.served }

// step processes an exchange; true: it has been answered.
type step func(*exchange) bool

// steps are the steps of every request.
func (g *Gateway) steps() []step {
	return []step{
		(*exchange).aimed,
		(*exchange).status,
		(*exchange).sample,
		(*exchange).beacon,
		(*exchange).misdirected,
		(*exchange).loop,
		(*exchange).acceptRelayed,
		(*exchange).identify,
		(*exchange).redirect,
		(*exchange).decide,
	}
}

// handler serves requests of the client listeners or of the relay listener.
func (g *Gateway) handler(relays bool) http.Handler {
	steps := g.steps()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		g.under.Add(1)
		defer g.under.Add(-1)
		if relays && g.o.Streams != nil && r.Header[headerStream] != nil {
			g.takeStream(w, r)
			return
		}
		x := g.newExchange(w, r, relays)
		defer x.ctx.end()
		defer x.end()
		for _, step := range steps {
			if step(x) {
				return
			}
		}
	})
}

func (g *Gateway) newExchange(w http.ResponseWriter, r *http.Request, relayed bool) *exchange {
	c, _ := r.Context().Value(connKey{}).(*conn)
	x := &exchange{g: g, in: r, conn: c, start: time.Now(), outcome: OutcomeRefused}
	c.began(r)
	x.arrival = Arrival{Client: c.client, Scheme: "http", Host: HostOf(r.Host), Relayed: relayed}
	if r.TLS != nil {
		x.arrival.Scheme = "https"
	}
	x.writer = answer{ResponseWriter: w, x: x}
	x.w = &x.writer
	x.hooks.Got1xxResponse = x.informational
	x.ctx.attend(r, httptrace.WithClientTrace(record.With(r.Context(), x), &x.hooks).Value, &c.side)
	x.r = r.WithContext(&x.ctx) // a copy, because the server checks its own body afterwards
	x.r.RequestURI, x.r.Close = "", false
	if r.Body != nil && r.Body != http.NoBody {
		x.takeBody()
	}
	return x
}

// decide calls the Router, and serves the request here, refuses or relays it.
func (x *exchange) decide() bool {
	if why := record.RefusesMethod(x.r.Method); why != "" {
		return x.refuse(Reason(why))
	}
	if x.r.Method == "PRI" {
		return x.refuse(ReasonBadRequest)
	}
	x.route = x.g.o.Router.Arrive(x.arrival.Host, x.arrival.Client.Addr())
	if x.route.Late {
		x.period = x.g.account.late.arrived(x.route.OffSince, x.arrival.Client.Addr(), x.start)
	}
	switch {
	case x.route.Here:
		x.outcome = OutcomeHere
		x.local()
	case x.route.Refuse:
		x.refuse(cmp.Or(x.route.Reason, ReasonNoMatch))
	default:
		x.relay()
	}
	return true
}

func (x *exchange) local() {
	x.g.NoteServed()
	x.prepare(x.arrival.Scheme, x.r.Host)
	x.pass(passage{next: x.g.o.Local, failure: ReasonLocalFailed, slow: ReasonLocalFailed})
}

// end answers after a panic if there was no answer yet, and counts the request.
// It is deferred.
func (x *exchange) end() {
	fault := recover()
	if fault != nil && fault != http.ErrAbortHandler { //nolint:errorlint // recover returns the very value
		x.g.account.panics.Add(1)
		x.g.log.Error("request panicked", "panic", fault, "request_id", x.arrival.ID)
		x.early.stop()
		if x.w.status == 0 {
			x.refuse(ReasonPanic)
			fault = nil
		}
	}
	x.body.finish()
	x.w.finish()
	x.ctx.release()
	x.count(fault != nil)
	if fault != nil {
		panic(http.ErrAbortHandler)
	}
}

// gone reports whether the client has disconnected.
func (x *exchange) gone() bool {
	return x.r.Context().Err() != nil || x.w.failed || x.body.broken()
}

func (x *exchange) rest() *http.ResponseController {
	return http.NewResponseController(x.w.ResponseWriter)
}
