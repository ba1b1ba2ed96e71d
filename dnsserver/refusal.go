package dnsserver

import (
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/miekg/dns"
)

// refusal is the reason why an update or a signed query is refused. The client
// gets only the code, so the reason goes to the log.
type refusal struct {
	code   int // response code, or TSIG error
	reason string
}

func refused(code int, format string, args ...any) *refusal {
	return &refusal{code, fmt.Sprintf(format, args...)}
}

func tooManyUpdates() *refusal {
	return refused(dns.RcodeServerFailure, "%d other updates are in progress", maxUpdates)
}

// logRefusal logs a refused message. signature is nil if the message has none.
func (s *Server) logRefusal(peer Peer, signature *dns.TSIG, r *refusal, suppressed int) {
	attrs := []any{slog.String("client", peer.Addr.String())}
	if signature != nil {
		attrs = append(attrs, slog.String("key", signature.Hdr.Name))
	}
	attrs = append(attrs, slog.String("rcode", dns.RcodeToString[r.code]), slog.String("reason", r.reason))
	if suppressed > 0 {
		attrs = append(attrs, slog.Int("suppressed", suppressed))
	}
	s.options.Logger.Warn("dns update refused", attrs...)
}

// logUnverified logs a refused message that has no valid signature. Anyone can send
// these, so the number of log lines is limited.
func (s *Server) logUnverified(peer Peer, signature *dns.TSIG, r *refusal) {
	if suppressed, ok := s.refusals.take(time.Now()); ok {
		s.logRefusal(peer, signature, r, suppressed)
	}
}

// logsPerMinute is the size of a logBudget.
const logsPerMinute = 30

// logBudget limits how many lines are logged per minute. The zero value is ready to use.
type logBudget struct {
	mu         sync.Mutex
	start      time.Time // of the current minute
	used       int
	suppressed int
}

// take reports whether a line may be logged, and how many were suppressed since
// the previous one.
func (b *logBudget) take(now time.Time) (suppressed int, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if now.Sub(b.start) >= time.Minute {
		b.start, b.used = now, 0
	}
	if b.used == logsPerMinute {
		b.suppressed++
		return 0, false
	}
	b.used++
	suppressed, b.suppressed = b.suppressed, 0
	return suppressed, true
}
