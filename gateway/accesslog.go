package gateway

import (
	"cmp"
	"errors"
	"io"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"meridian/gateway/mtls"
	"meridian/internal/bufpool"
)

// accessLog writes the access log in the background, so that requests never wait for
// it. If the output cannot keep up, lines are dropped and counted. A nil *accessLog
// logs nothing.
type accessLog struct {
	out          io.Writer
	queue        chan *[]byte
	lines        bufpool.Pool[[]byte]
	okSampler    sampler // for responses with a status below 500
	errorSampler sampler // for the rest; sampled separately, so that heavy traffic does not hide errors
	dropped      atomic.Uint64
	failed       atomic.Uint64 // number of failed writes
	started      atomic.Bool
	closing      chan struct{}
	done         chan struct{}
}

const (
	maxQueued = 1024     // lines
	maxBatch  = 64 << 10 // bytes in one write
)

func newAccessLog(to io.Writer, rate int) *accessLog {
	if to == nil {
		return nil
	}
	return &accessLog{
		out: to, queue: make(chan *[]byte, maxQueued), okSampler: sampler{rate: uint64(rate)}, errorSampler: sampler{rate: uint64(rate)},
		closing: make(chan struct{}), done: make(chan struct{}),
	}
}

func (l *accessLog) start() {
	if l != nil && !l.started.Swap(true) {
		go l.run()
	}
}

// stop flushes the queued lines, waiting at most limit. Nothing may be logged
// afterwards.
func (l *accessLog) stop(limit time.Duration) error {
	if l == nil || !l.started.Load() {
		return nil
	}
	close(l.closing)
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case <-l.done:
		return nil
	case <-timer.C:
		return errors.New("closing the access log: timed out waiting for a write to finish")
	}
}

func (l *accessLog) run() {
	defer close(l.done)
	batch := make([]byte, 0, maxBatch)
	for {
		select {
		case line := <-l.queue:
			batch = l.gather(batch[:0], line)
			l.write(batch)
		case <-l.closing:
			for len(l.queue) > 0 {
				batch = l.gather(batch[:0], <-l.queue)
				l.write(batch)
			}
			return
		}
	}
}

// gather appends line and any further queued lines to batch.
func (l *accessLog) gather(batch []byte, line *[]byte) []byte {
	for {
		batch = append(batch, *line...)
		l.lines.Put(line)
		if len(batch) > maxBatch-maxLine {
			return batch
		}
		select {
		case line = <-l.queue:
		default:
			return batch
		}
	}
}

func (l *accessLog) write(batch []byte) {
	if _, err := l.out.Write(batch); err != nil {
		l.failed.Add(1)
	}
}

// add queues the line that build appends to its argument.
func (l *accessLog) add(build func([]byte) []byte) {
	line := l.lines.Get()
	*line = build((*line)[:0])
	select {
	case l.queue <- line:
	default:
		l.dropped.Add(1)
		l.lines.Put(line)
	}
}

// sampler selects about rate events per second. It selects every event until a second
// has seen more than rate, then every second event, then every fourth, and so on. Each
// second starts with a factor estimated from the previous second.
type sampler struct {
	rate    uint64
	second  atomic.Int64
	seen    atomic.Uint64 // events in the current second
	factor  atomic.Uint64 // one in this many events is selected; 0 means 1
	skipped atomic.Uint64 // events skipped since the last selected one
}

// pick returns 0 if the event should be skipped. Otherwise it returns the number of
// events that this one represents: itself and those skipped before it.
func (s *sampler) pick(now time.Time) uint64 {
	second := now.Unix()
	if old := s.second.Load(); old != second && s.second.CompareAndSwap(old, second) {
		seen := s.seen.Swap(0)
		if old != second-1 {
			seen = 0
		}
		s.factor.Store(seen/s.rate + 1)
	}
	n, factor := s.seen.Add(1), max(1, s.factor.Load())
	if n > s.rate*factor {
		s.factor.CompareAndSwap(factor, 2*factor)
	}
	if n%factor != 0 {
		s.skipped.Add(1)
		return 0
	}
	return s.skipped.Swap(0) + 1
}

// Size limits for client-supplied text in an access log line.
const (
	maxLogPath = 1024
	maxLogText = 255
	maxLine    = 12 << 10 // enough even if every byte is escaped
)

// logAccess writes the access log line of a finished exchange.
func (x *exchange) logAccess(ended time.Time, took time.Duration) {
	l := x.g.access
	if l == nil || !x.outcome.isTraffic() {
		return
	}
	s := &l.okSampler
	if x.effectiveStatus() >= http.StatusInternalServerError {
		s = &l.errorSampler
	}
	if factor := s.pick(ended); factor > 0 {
		l.add(func(b []byte) []byte { return x.appendLine(b, ended, took, factor) })
	}
}

// appendLine appends the exchange to b as a line of JSON, omitting empty fields. The
// query string is never logged, because it may contain secrets.
func (x *exchange) appendLine(b []byte, ended time.Time, took time.Duration, factor uint64) []byte {
	w := beginLine(b, ended)
	w.text("request_id", x.arrival.ID, maxLogText)
	w.text("trace_id", x.traceID, maxLogText)
	w.text("location", x.g.opts.Location, maxLogText)
	w.text("outcome", string(x.outcome), maxLogText)
	w.number("status", int64(x.w.status))
	if x.grpc != nil {
		w.number("grpc_status", int64(x.grpc.code))
	}
	w.text("client", x.arrival.Client.Addr().String(), maxLogText)
	w.text("method", x.in.Method, maxLogText)
	w.text("scheme", x.arrival.Scheme, maxLogText)
	w.text("host", x.in.Host, maxLogText)
	w.text("path", x.path(), maxLogPath)
	w.text("protocol", x.in.Proto, maxLogText)
	s := &x.record
	w.text("api", s.API, maxLogText)
	w.text("operation", s.Operation, maxLogText)
	w.text("subscription", s.Subscription, maxLogText)
	w.text("subscription_key_name", s.KeyName, maxLogText)
	w.text("subscription_error", s.KeyError, maxLogText)
	w.text("product", s.Product, maxLogText)
	w.text("user", s.User, maxLogText)
	w.text("backend", s.Backend, maxLogText)
	if s.Address != (netip.AddrPort{}) {
		w.text("address", s.Address.String(), maxLogText)
	}
	if s.Attempts > 0 {
		w.number("attempts", int64(s.Attempts))
	}
	w.text("breaker", s.Breaker, maxLogText)
	w.text("cache", s.Cache, maxLogText)
	if s.BackendTime > 0 {
		w.millis("backend_ms", s.BackendTime)
	}
	w.text("reason", cmp.Or(string(x.reason), s.Reason), maxLogText)
	if chain := x.clientChain(); len(chain) > 0 {
		w.text("client_subject", mtls.FormatName(chain[0].RawSubject), maxLogText)
		w.text("client_thumbprint", mtls.Thumbprint(chain[0]), maxLogText)
	}
	if x.certError != nil {
		w.text("client_certificate_error", x.certError.Error(), maxLogText)
	}
	w.text("relayed_from", x.arrival.From, maxLogText)
	w.text("relayed_via", x.arrival.Via, maxLogText)
	if x.outcome == OutcomeRelayed {
		w.text("relayed_to", string(x.route.Location), maxLogText)
		w.text("relay_reason", x.route.Reason.Code(), maxLogText)
	}
	w.number("bytes_in", x.body.size()+x.tunneled)
	w.number("bytes_out", x.w.sent)
	w.millis("total_ms", took)
	w.flag("late", x.route.Reason.Late())
	w.flag("tunnel", x.w.tunnel)
	w.flag("pinned", s.Pinned)
	w.flag("aborted", x.interrupted || x.w.failed)
	return w.end(factor)
}

// path returns the request path exactly as the client sent it.
func (x *exchange) path() string {
	if strings.HasPrefix(x.target, "/") {
		path, _, _ := strings.Cut(x.target, "?")
		return path
	}
	return x.in.URL.EscapedPath()
}

// Connection describes a finished TCP connection or UDP session of a layer 4 listener,
// for the access log.
type Connection struct {
	Listener    string
	Protocol    string // TCP or UDP
	Client      netip.AddrPort
	ServerName  string // SNI that the client sent
	Outcome     Outcome
	Reason      string // why it was refused or interrupted
	Backend     string // backend that served it
	Address     netip.AddrPort
	RelayedTo   string // location that it was relayed to
	RelayReason string
	Duration    time.Duration
	Received    int64 // bytes from the client
	Sent        int64 // bytes to the client
}

// LogConnection writes the access log line for c.
func (g *Gateway) LogConnection(c *Connection) {
	if g.access == nil {
		return
	}
	s, now := &g.access.okSampler, time.Now()
	if c.Outcome == OutcomeRefused {
		s = &g.access.errorSampler
	}
	if factor := s.pick(now); factor > 0 {
		g.access.add(func(b []byte) []byte { return c.appendLine(b, now, g.opts.Location, factor) })
	}
}

// appendLine appends the connection to b as a line of JSON. It uses the same keys as
// request lines where they have the same meaning.
func (c *Connection) appendLine(b []byte, ended time.Time, location string, factor uint64) []byte {
	w := beginLine(b, ended)
	w.text("location", location, maxLogText)
	w.text("outcome", string(c.Outcome), maxLogText)
	w.text("client", c.Client.Addr().String(), maxLogText)
	w.text("protocol", c.Protocol, maxLogText)
	w.text("listener", c.Listener, maxLogText)
	w.text("server_name", c.ServerName, maxLogText)
	w.text("backend", c.Backend, maxLogText)
	if c.Address.IsValid() {
		w.text("address", c.Address.String(), maxLogText)
	}
	w.text("reason", c.Reason, maxLogText)
	w.text("relayed_to", c.RelayedTo, maxLogText)
	w.text("relay_reason", c.RelayReason, maxLogText)
	w.number("bytes_in", c.Received)
	w.number("bytes_out", c.Sent)
	w.millis("total_ms", c.Duration)
	w.flag("late", c.Outcome == OutcomeRelayed)
	return w.end(factor)
}

// logLine builds one JSON object of the access log.
type logLine struct{ b []byte }

// beginLine starts a line with its timestamp.
func beginLine(b []byte, at time.Time) logLine {
	b = append(b, `{"time":"`...)
	return logLine{append(at.UTC().AppendFormat(b, "2006-01-02T15:04:05.000Z"), '"')}
}

// end finishes the line and returns it. factor is the number of events that the line
// represents.
func (l *logLine) end(factor uint64) []byte {
	if factor > 1 {
		l.number("sampled", int64(factor)) //nolint:gosec // a number of requests in a second
	}
	return append(l.b, '}', '\n')
}

func (l *logLine) key(name string) {
	l.b = append(l.b, ',', '"')
	l.b = append(append(l.b, name...), '"', ':')
}

// text adds a string field, truncated to limit bytes. It omits an empty value.
func (l *logLine) text(name, value string, limit int) {
	if value == "" {
		return
	}
	l.key(name)
	l.b = appendString(l.b, value[:min(len(value), limit)])
}

func (l *logLine) number(name string, n int64) {
	l.key(name)
	l.b = strconv.AppendInt(l.b, n, 10)
}

func (l *logLine) millis(name string, d time.Duration) {
	l.key(name)
	l.b = strconv.AppendFloat(l.b, float64(d.Microseconds())/1000, 'f', 3, 64)
}

func (l *logLine) flag(name string, set bool) {
	if set {
		l.key(name)
		l.b = append(l.b, "true"...)
	}
}

// appendString appends s as a JSON string (RFC 8259 §7). It escapes control characters
// and replaces invalid UTF-8 with U+FFFD.
func appendString(b []byte, s string) []byte {
	const hex = "0123456789abcdef"
	b = append(b, '"')
	for _, r := range s {
		switch {
		case r == '"' || r == '\\':
			b = append(b, '\\', byte(r))
		case r < ' ' || r == 0x7f:
			b = append(b, '\\', 'u', '0', '0', hex[r>>4], hex[r&0xf])
		default:
			b = utf8.AppendRune(b, r)
		}
	}
	return append(b, '"')
}
