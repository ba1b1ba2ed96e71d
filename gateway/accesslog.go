package gateway

import (
	"cmp"
	"errors"
	"io"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"
)

// accessLog writes lines without ever making a request wait: lines that the
// writer does not accept in time are dropped and counted. A nil one logs
// nothing.
type accessLog struct {
	to      io.Writer
	queue   chan *[]byte
	lines   sync.Pool // of *[]byte
	calm    sampler   // answers below 500
	alarm   sampler   // the others; sampled separately, so that they are logged however many requests there are
	dropped atomic.Uint64
	failed  atomic.Uint64 // failed writes
	begun   atomic.Bool
	closing chan struct{}
	ended   chan struct{}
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
		to: to, queue: make(chan *[]byte, maxQueued), calm: sampler{rate: uint64(rate)}, alarm: sampler{rate: uint64(rate)},
		closing: make(chan struct{}), ended: make(chan struct{}),
	}
}

func (l *accessLog) start() {
	if l != nil && !l.begun.Swap(true) {
		go l.run()
	}
}

// stop writes what is queued. Nothing may be logged after.
func (l *accessLog) stop(limit time.Duration) error {
	if l == nil || !l.begun.Load() {
		return nil
	}
	close(l.closing)
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case <-l.ended:
		return nil
	case <-timer.C:
		return errors.New("ending the access log: its writer does not return")
	}
}

func (l *accessLog) run() {
	defer close(l.ended)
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

// gather collects waiting lines into one batch.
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
	if _, err := l.to.Write(batch); err != nil {
		l.failed.Add(1)
	}
}

// add queues a line that build writes.
func (l *accessLog) add(build func([]byte) []byte) {
	line, ok := l.lines.Get().(*[]byte)
	if !ok {
		line = new([]byte)
	}
	*line = build((*line)[:0])
	select {
	case l.queue <- line:
	default:
		l.dropped.Add(1)
		l.lines.Put(line)
	}
}

// sampler selects one event in every so many: all of them while a second has at
// most rate, then every second one, every fourth. A second begins with the
// factor of the one before.
type sampler struct {
	rate    uint64
	second  atomic.Int64
	seen    atomic.Uint64 // in this second
	factor  atomic.Uint64 // 0 is 1
	skipped atomic.Uint64 // since the last selected one
}

// pick returns how many events this one stands for: itself and those skipped
// before it; 0: it is skipped.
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

// Limits for texts from clients in a line of the access log.
const (
	maxLogPath = 1024
	maxLogText = 255
	maxLine    = 12 << 10 // every byte escaped
)

// logAccess logs an exchange that has ended.
func (x *exchange) logAccess(ended time.Time, took time.Duration) {
	l := x.g.access
	if l == nil || !x.outcome.isTraffic() {
		return
	}
	s := &l.calm
	if x.w.status >= http.StatusInternalServerError {
		s = &l.alarm
	}
	if factor := s.pick(ended); factor > 0 {
		l.add(func(b []byte) []byte { return x.appendLine(b, ended, took, factor) })
	}
}

// appendLine writes an exchange as a line of JSON. Empty fields are left out. A
// query is never logged, because it may have secrets.
func (x *exchange) appendLine(b []byte, ended time.Time, took time.Duration, factor uint64) []byte {
	w := beginLine(b, ended)
	w.text("request_id", x.arrival.ID, maxLogText)
	w.text("trace_id", x.traceID, maxLogText)
	w.text("location", x.g.o.Location, maxLogText)
	w.text("outcome", string(x.outcome), maxLogText)
	w.number("status", int64(x.w.status))
	w.text("client", x.arrival.Client.Addr().String(), maxLogText)
	w.text("method", x.in.Method, maxLogText)
	w.text("scheme", x.arrival.Scheme, maxLogText)
	w.text("host", x.in.Host, maxLogText)
	w.text("path", pathOf(x.in), maxLogPath)
	w.text("protocol", x.in.Proto, maxLogText)
	s := &x.served
	w.text("api", s.API, maxLogText)
	w.text("operation", s.Operation, maxLogText)
	w.text("backend", s.Backend, maxLogText)
	if s.Address != (netip.AddrPort{}) {
		w.text("address", s.Address.String(), maxLogText)
	}
	if s.Attempts > 0 {
		w.number("attempts", int64(s.Attempts))
	}
	w.text("breaker", s.Breaker, maxLogText)
	if s.BackendTime > 0 {
		w.millis("backend_ms", s.BackendTime)
	}
	w.text("reason", cmp.Or(string(x.reason), s.Reason), maxLogText)
	w.text("relayed_from", x.arrival.From, maxLogText)
	w.text("relayed_via", x.arrival.Via, maxLogText)
	if x.outcome == OutcomeRelayed {
		w.text("relayed_to", string(x.route.Location), maxLogText)
	}
	w.number("bytes_in", x.body.size())
	w.number("bytes_out", x.w.sent)
	w.millis("total_ms", took)
	w.flag("late", x.route.Late)
	w.flag("tunnel", x.w.tunnel)
	w.flag("aborted", (x.broken || x.w.failed) && x.gone())
	return w.end(factor)
}

// pathOf is the path as the client sent it.
func pathOf(r *http.Request) string {
	if strings.HasPrefix(r.RequestURI, "/") {
		path, _, _ := strings.Cut(r.RequestURI, "?")
		return path
	}
	return r.URL.EscapedPath()
}

// Connection is a TCP connection or UDP session of a listener that has ended, for
// the access log.
type Connection struct {
	Listener   string
	Protocol   string // TCP or UDP
	Client     netip.AddrPort
	ServerName string // that the client asked for by TLS
	Outcome    Outcome
	Reason     string // why it was refused or cut off
	Backend    string // that served it
	Address    netip.AddrPort
	RelayedTo  string // location
	Duration   time.Duration
	Received   int64 // bytes from the client
	Sent       int64 // bytes to the client
}

// LogConnection writes a line of the access log.
func (g *Gateway) LogConnection(c *Connection) {
	if g.access == nil {
		return
	}
	s, now := &g.access.calm, time.Now()
	if c.Outcome == OutcomeRefused {
		s = &g.access.alarm
	}
	if factor := s.pick(now); factor > 0 {
		g.access.add(func(b []byte) []byte { return c.appendLine(b, now, g.o.Location, factor) })
	}
}

// appendLine writes a connection as a line of JSON, with the fields of a request
// where they mean the same.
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
	w.number("bytes_in", c.Received)
	w.number("bytes_out", c.Sent)
	w.millis("total_ms", c.Duration)
	w.flag("late", c.Outcome == OutcomeRelayed)
	return w.end(factor)
}

// line is a JSON object that is being written.
type line struct{ b []byte }

// beginLine begins a line with its time.
func beginLine(b []byte, at time.Time) line {
	b = append(b, `{"time":"`...)
	return line{append(at.UTC().AppendFormat(b, "2006-01-02T15:04:05.000Z"), '"')}
}

// end returns the whole line; factor is how many it stands for.
func (l *line) end(factor uint64) []byte {
	if factor > 1 {
		l.number("sampled", int64(factor)) //nolint:gosec // a number of requests in a second
	}
	return append(l.b, '}', '\n')
}

func (l *line) key(name string) {
	l.b = append(l.b, ',', '"')
	l.b = append(append(l.b, name...), '"', ':')
}

// text writes a string, truncated to a number of bytes; nothing if it is empty.
func (l *line) text(name, value string, most int) {
	if value == "" {
		return
	}
	l.key(name)
	l.b = appendString(l.b, value[:min(len(value), most)])
}

func (l *line) number(name string, n int64) {
	l.key(name)
	l.b = strconv.AppendInt(l.b, n, 10)
}

func (l *line) millis(name string, d time.Duration) {
	l.key(name)
	l.b = strconv.AppendFloat(l.b, float64(d.Microseconds())/1000, 'f', 3, 64)
}

func (l *line) flag(name string, set bool) {
	if set {
		l.key(name)
		l.b = append(l.b, "true"...)
	}
}

// appendString writes a JSON string (RFC 8259 §7): control characters are
// escaped, invalid UTF-8 becomes U+FFFD.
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
