package dnsserver

import (
	"fmt"
	"log/slog"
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
	if suppressed, ok := s.refusals.Allow(logsPerMinute, time.Minute); ok {
		s.logRefusal(peer, signature, r, suppressed)
	}
}

// logsPerMinute limits the log lines about refused messages without a valid signature.
const logsPerMinute = 30
