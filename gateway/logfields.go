package gateway

import (
	"cmp"
	"net/netip"
	"strings"
	"time"

	"meridian/gateway/accesslog"
	"meridian/gateway/mtls"
	"meridian/gateway/stats"
)

// logFields describes the exchange in the access log, omitting empty fields. The
// query string is never logged, because it may contain secrets.
func (x *exchange) logFields(w *accesslog.Line, took time.Duration) {
	w.Text("request_id", x.requestID())
	w.Text("trace_id", x.traceID)
	w.Text("location", x.g.opts.Location)
	w.Text("outcome", string(x.outcome))
	w.Number("status", int64(x.w.status))
	if x.grpc != nil {
		w.Number("grpc_status", int64(x.grpc.code))
	}
	w.Text("client", x.arrival.Client.Addr().String())
	w.Text("method", x.in.Method)
	w.Text("scheme", x.arrival.Scheme)
	w.Text("host", x.in.Host)
	w.Path("path", x.path())
	w.Text("protocol", x.in.Proto)
	s := &x.record
	w.Text("api", s.API)
	w.Text("operation", s.Operation)
	w.Text("subscription", s.Subscription)
	w.Text("subscription_key_name", s.KeyName)
	w.Text("subscription_error", s.KeyError)
	w.Text("product", s.Product)
	w.Text("user", s.User)
	w.Text("backend", s.Backend)
	if s.Address != (netip.AddrPort{}) {
		w.Text("address", s.Address.String())
	}
	if s.Attempts > 0 {
		w.Number("attempts", int64(s.Attempts))
	}
	w.Text("breaker", s.Breaker)
	w.Text("cache", s.Cache)
	if s.BackendTime > 0 {
		w.Millis("backend_ms", s.BackendTime)
	}
	w.Text("reason", cmp.Or(string(x.reason), s.Reason))
	if x.reason == ReasonOverShare || x.reason == ReasonOverload {
		w.Text("profile", x.service.Name)
	}
	if chain := x.clientChain(); len(chain) > 0 {
		w.Text("client_subject", mtls.FormatName(chain[0].RawSubject))
		w.Text("client_thumbprint", mtls.Thumbprint(chain[0]))
	}
	if x.certError != nil {
		w.Text("client_certificate_error", x.certError.Error())
	}
	w.Text("relayed_from", x.arrival.From)
	w.Text("relayed_via", x.arrival.Via)
	if x.outcome == stats.OutcomeRelayed {
		w.Text("relayed_to", string(x.route.Location))
		w.Text("relay_reason", x.route.Reason.Code())
	}
	w.Number("bytes_in", x.body.size()+x.tunneled)
	w.Number("bytes_out", x.w.sent)
	w.Millis("total_ms", took)
	w.Flag("late", x.route.Reason.Late())
	w.Flag("tunnel", x.w.tunnel)
	w.Flag("pinned", s.Pinned)
	w.Flag("aborted", x.interrupted || x.w.failed)
}

// path returns the request path exactly as the client sent it.
func (x *exchange) path() string {
	if strings.HasPrefix(x.target, "/") {
		path, _, _ := strings.Cut(x.target, "?")
		return path
	}
	return x.in.URL.EscapedPath()
}
