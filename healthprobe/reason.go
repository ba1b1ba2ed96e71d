package healthprobe

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"time"
)

// Reason names the outcome of a probe, for people, metrics and rows.
type Reason string

// A success, and the absence of a result.
const (
	ReasonOK        Reason = "ok"
	ReasonUnchecked Reason = "unchecked" // not probed yet
)

// ReasonReleased is the reason when a target came up after an operator's
// Release.
const ReasonReleased Reason = "released"

// The target's side responded, but not as it should. The prober's own network
// works.
const (
	ReasonRefused             Reason = "refused"
	ReasonReset               Reason = "reset"
	ReasonClosed              Reason = "closed"      // connection ended before an answer was complete
	ReasonStatus              Reason = "status"      // an unexpected HTTP status or DNS rcode
	ReasonBody                Reason = "body"        // the response does not meet a BodyMatch
	ReasonNotServing          Reason = "not_serving" // the gRPC health service reports a status other than SERVING
	ReasonGRPCStatus          Reason = "grpc_status" // the call to the gRPC health service failed
	ReasonTLSExpired          Reason = "tls_expired"
	ReasonTLSNotYetValid      Reason = "tls_not_yet_valid"
	ReasonTLSNameMismatch     Reason = "tls_name_mismatch"
	ReasonTLSUnknownAuthority Reason = "tls_unknown_authority"
	ReasonTLSAlert            Reason = "tls_alert"
	ReasonTLSFailed           Reason = "tls_failed"        // handshake failed otherwise
	ReasonProtocol            Reason = "protocol"          // not TLS, HTTP/1.x or gRPC, whichever was expected
	ReasonHeadersTooLarge     Reason = "headers_too_large" // more than 64 KiB of header
	ReasonTimeoutTLS          Reason = "timeout_tls"       // connected: the kernel of the target answered
	ReasonTimeoutHeaders      Reason = "timeout_headers"
	ReasonTimeoutBody         Reason = "timeout_body"
)

// A name server that works, because it resolves other names, denies the
// target's name or its addresses: clients that are sent to it get no answer
// either.
const (
	ReasonNXDomain  Reason = "nxdomain"   // the name does not exist
	ReasonNoData    Reason = "nodata"     // it has no address, of either family
	ReasonAliasLoop Reason = "alias_loop" // its CNAME records lead to no end

	ReasonUnresolvable Reason = "unresolvable" // see ProberOptions.Unresolvable
)

// There was no response from the target: it may be down, or this node isolated.
const (
	ReasonTimeoutConnect Reason = "timeout_connect"
	ReasonUnreachable    Reason = "unreachable"  // reported by a router
	ReasonDrill          Reason = "drill"        // a failure that a drill simulates
	ReasonNetworkLost    Reason = "network_lost" // the target is in this location, whose traffic in its family has stopped
)

// The result is unknown: these never count, in either direction.
const (
	ReasonTimeoutResolve Reason = "timeout_resolve"
	ReasonDNSFailure     Reason = "dns_failure"
	ReasonNoAddress      Reason = "no_address"
	ReasonNoRoute        Reason = "no_route"       // this machine has no route to that family or network
	ReasonLocal          Reason = "local"          // this machine is out of descriptors, ports or memory, or does not allow the address
	ReasonNoCertificate  Reason = "no_certificate" // the client certificate is not available on this node
	ReasonNoHairpin      Reason = "no_hairpin"     // the target is in this location, and cannot be reached from inside
	ReasonNeverReached   Reason = "never_reached"  // other locations reach the target, but this node never has
	ReasonOwnNetwork     Reason = "own_network"    // the target is silent, but this location may be the one that has lost its path
	ReasonCanceled       Reason = "canceled"
	ReasonPanic          Reason = "panic" // a defect of this program
)

// These appear only in the entries of targets that are up. See assignment.go.
const (
	ReasonStandby   Reason = "standby"   // the observer leaves the probes to others
	ReasonSuspected Reason = "suspected" // a probe has failed or is slow
)

// Unknown reports whether r has no information about the target. Such a result
// keeps the last verdict and changes no counter.
func (r Reason) Unknown() bool {
	switch r {
	case ReasonTimeoutResolve, ReasonDNSFailure, ReasonNoAddress, ReasonNoRoute, ReasonLocal,
		ReasonNoHairpin, ReasonNeverReached, ReasonOwnNetwork, ReasonStandby,
		ReasonNoCertificate, ReasonCanceled, ReasonPanic, ReasonUnchecked, "":
		return true
	}
	return false
}

// blind reports whether r says that the prober has tried, and cannot check the target.
func (r Reason) blind() bool {
	return r.Unknown() && r != ReasonUnchecked && r != ReasonCanceled && r != ReasonStandby && r != ""
}

// Failure reports whether r counts against the target.
func (r Reason) Failure() bool { return r != ReasonOK && !r.Unknown() }

// Answered reports whether r implies a packet from the target itself, which
// proves that the prober's network works. A name without addresses does not
// prove it: a resolver nearby may answer from its cache.
func (r Reason) Answered() bool {
	switch r {
	case ReasonTimeoutConnect, ReasonUnreachable, ReasonDrill, ReasonNetworkLost,
		ReasonNXDomain, ReasonNoData, ReasonAliasLoop, ReasonUnresolvable:
		return false
	}
	return !r.Unknown()
}

// severity orders the outcomes of several addresses of one name; the greatest
// is the one reported: a success before an answer, an answer before no response,
// and any of them before an unknown outcome.
func (r Reason) severity() int {
	switch {
	case r == ReasonOK:
		return 3
	case r.Answered():
		return 2
	case r.Failure():
		return 1
	default:
		return 0
	}
}

// phase is a step of a probe.
type phase string

const (
	phaseResolve phase = "resolve"
	phaseConnect phase = "connect"
	phaseTLS     phase = "tls"
	phaseHeaders phase = "headers"
	phaseBody    phase = "body"
)

// timeout is the reason of a probe that ran out of time in p.
func (p phase) timeout() Reason { return Reason("timeout_" + p) }

// maxDetail is the most bytes of a Result's Detail.
const maxDetail = 200

// classify names the cause of an error in a phase of a probe.
func classify(ctx context.Context, p phase, err error) Reason {
	if ctx.Err() != nil && !certificateError(err) {
		return ended(ctx, p)
	}
	if errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, syscall.ETIMEDOUT) {
		return p.timeout()
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return classifyErrno(errno)
	}
	if p == phaseTLS || certificateError(err) {
		return classifyTLS(err)
	}
	return classifyAnswer(p, err)
}

// ended is the reason of a probe whose context is over.
func ended(ctx context.Context, p phase) Reason {
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return p.timeout()
	}
	return ReasonCanceled
}

func classifyErrno(errno syscall.Errno) Reason {
	switch errno {
	case syscall.ECONNREFUSED:
		return ReasonRefused
	case syscall.ECONNRESET, syscall.ECONNABORTED:
		return ReasonReset
	case syscall.EPIPE:
		return ReasonClosed
	case syscall.ENETUNREACH, syscall.EHOSTUNREACH:
		return ReasonUnreachable
	case syscall.EAFNOSUPPORT:
		return ReasonNoRoute
	}
	return ReasonLocal
}

func certificateError(err error) bool {
	return classifyCertificate(err) != ""
}

func classifyTLS(err error) Reason {
	if r := classifyCertificate(err); r != "" {
		return r
	}
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "remote error" {
		return ReasonTLSAlert
	}
	if _, ok := errors.AsType[tls.RecordHeaderError](err); ok {
		return ReasonProtocol
	}
	if closedEarly(err) {
		return ReasonClosed
	}
	return ReasonTLSFailed
}

// classifyCertificate is empty when err is not about a certificate.
func classifyCertificate(err error) Reason {
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok {
		switch {
		case invalid.Reason != x509.Expired:
			return ReasonTLSFailed
		case invalid.Cert != nil && time.Now().Before(invalid.Cert.NotBefore):
			return ReasonTLSNotYetValid
		}
		return ReasonTLSExpired
	}
	if _, ok := errors.AsType[x509.HostnameError](err); ok {
		return ReasonTLSNameMismatch
	}
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return ReasonTLSUnknownAuthority
	}
	if _, ok := errors.AsType[x509.SystemRootsError](err); ok {
		return ReasonLocal
	}
	return ""
}

// classifyAnswer is for errors after the handshake that have no errno.
func classifyAnswer(p phase, err error) Reason {
	if errors.Is(err, errHeadersTooLarge) {
		return ReasonHeadersTooLarge
	}
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "remote error" {
		return ReasonTLSAlert
	}
	if closedEarly(err) {
		return ReasonClosed
	}
	if p == phaseConnect {
		return ReasonLocal
	}
	return ReasonProtocol
}

func closedEarly(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.ErrClosedPipe)
}

// clip makes received text fit for a log line: one line, bounded.
func clip(s string) string {
	s = strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return ' '
		}
		return r
	}, s[:min(len(s), maxDetail)])
	return strings.ToValidUTF8(s, "")
}
