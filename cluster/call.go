package cluster

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"time"
)

// maxCallTime is the upper limit on a call's duration, regardless of its context.
const maxCallTime = 5 * time.Minute

// call sends a request to another node and waits for the response. It retries once on a
// new stream, but only if no byte was written to the first.
func (s *streams) call(ctx context.Context, to NodeID, method string, body []byte) ([]byte, error) {
	if method == "" || len(method) > maxMethod {
		return nil, fmt.Errorf("method %.80q: must be 1 to %d bytes long", method, maxMethod)
	}
	if len(body) > MaxBody {
		return nil, fmt.Errorf("calling %s on node %s with %d bytes: %w (the limit is %d)", method, to, len(body), ErrTooLarge, MaxBody)
	}
	if _, err := s.peer(to); err != nil {
		return nil, fmt.Errorf("calling %s: %w", method, err)
	}
	ctx, cancel := context.WithTimeout(ctx, maxCallTime)
	defer cancel()
	start := time.Now()
	a, err := s.exchange(ctx, to, request{method: method, body: body})
	if err != nil {
		s.metrics.calls.WithLabelValues("failed").Inc()
		if over := context.Cause(ctx); over != nil && !errors.Is(err, over) {
			err = fmt.Errorf("%w: %w", over, err)
		}
		return nil, fmt.Errorf("calling %s on node %s: %w", method, to, err)
	}
	s.metrics.seconds.Observe(time.Since(start).Seconds())
	if a.status == statusOK {
		s.metrics.calls.WithLabelValues("ok").Inc()
		return a.body, nil
	}
	s.metrics.calls.WithLabelValues("refused").Inc()
	remote, err := parseRemoteError(a.body, to, method)
	if err != nil {
		return nil, fmt.Errorf("calling %s on node %s: %w", method, to, err)
	}
	return nil, remote
}

// exchange sends a request on an idle pooled connection, or on a new one, and returns the response.
func (s *streams) exchange(ctx context.Context, to NodeID, r request) (callResponse, error) {
	release, err := s.pool.acquire(ctx, to)
	if err != nil {
		return callResponse{}, err
	}
	defer release()
	if c := s.pool.take(to); c != nil {
		a, sent, err := s.use(ctx, c, to, r)
		if err == nil || sent || ctx.Err() != nil {
			return a, err
		}
	}
	c, err := s.pool.connect(ctx, to)
	if err != nil {
		return callResponse{}, err
	}
	a, _, err := s.use(ctx, c, to, r)
	return a, err
}

func (s *streams) use(ctx context.Context, c *callConn, to NodeID, r request) (a callResponse, sent bool, err error) {
	deadline, _ := ctx.Deadline()
	r.timeout = time.Until(deadline)
	a, sent, err = c.roundTrip(ctx, r)
	if err == nil {
		s.pool.put(c, to)
	}
	return a, sent, err
}

// MaxBody is the maximum size of a request or response body, in bytes.
const MaxBody = 16 << 20

// maxMethod is the maximum length of a method name, in bytes.
const maxMethod = 64

// A call connection carries one call at a time. A request has this format:
//
//	version (1 byte) ‖ length of method (1) ‖ timeout in ms (4) ‖ length of body (4) ‖ method ‖ body
//
// A response has this format:
//
//	version (1 byte) ‖ status (1) ‖ length of body (4) ‖ body
//
// The numbers in parentheses are sizes in bytes.
const (
	frameVersion   = 1
	requestHeader  = 10
	responseHeader = 6
)

// Response statuses.
const (
	statusOK    = 0 // the body is the handler's result
	statusError = 1 // the body is a remoteError
)

type request struct {
	method  string
	timeout time.Duration // time until the caller's deadline; sent in milliseconds
	body    []byte
}

// head encodes the request without its body.
func (r request) head() []byte {
	ms := min(max(r.timeout.Milliseconds(), 1), math.MaxUint32)
	b := []byte{frameVersion, byte(len(r.method))}
	b = binary.BigEndian.AppendUint32(b, uint32(ms))
	b = binary.BigEndian.AppendUint32(b, uint32(len(r.body)))
	return append(b, r.method...)
}

// readRequestHead reads a request up to its body, and returns the body's length.
func readRequestHead(from io.Reader) (r request, length int, err error) {
	var head [requestHeader]byte
	if _, err := io.ReadFull(from, head[:]); err != nil {
		return r, 0, err
	}
	length = int(binary.BigEndian.Uint32(head[6:]))
	switch {
	case head[0] != frameVersion:
		return r, 0, fmt.Errorf("request of version %d: %w (expected version %d)", head[0], errProtocol, frameVersion)
	case head[1] == 0 || head[1] > maxMethod:
		return r, 0, fmt.Errorf("method of %d bytes: %w (must be 1 to %d)", head[1], errProtocol, maxMethod)
	case length > MaxBody:
		return r, 0, fmt.Errorf("request of %d bytes: %w: %w (the limit is %d)", length, errProtocol, ErrTooLarge, MaxBody)
	}
	method := make([]byte, head[1])
	if _, err := io.ReadFull(from, method); err != nil {
		return r, 0, err
	}
	r.method = string(method)
	r.timeout = time.Duration(binary.BigEndian.Uint32(head[2:])) * time.Millisecond
	return r, length, nil
}

type callResponse struct {
	status byte
	body   []byte
}

// head encodes the response without its body.
func (a callResponse) head() []byte {
	return binary.BigEndian.AppendUint32([]byte{frameVersion, a.status}, uint32(len(a.body)))
}

func readResponse(from io.Reader) (a callResponse, err error) {
	var head [responseHeader]byte
	if _, err := io.ReadFull(from, head[:]); err != nil {
		return a, err
	}
	length := int(binary.BigEndian.Uint32(head[2:]))
	switch {
	case head[0] != frameVersion || head[1] > statusError:
		return a, fmt.Errorf("response of version %d, status %d: %w", head[0], head[1], errProtocol)
	case length > MaxBody:
		return a, fmt.Errorf("response of %d bytes: %w: %w (the limit is %d)", length, errProtocol, ErrTooLarge, MaxBody)
	}
	a.status = head[1]
	a.body, err = readBody(from, length)
	return a, err
}

// initialBodyBuffer is the memory allocated for a body before any of it has arrived.
const initialBodyBuffer = 32 << 10

// readBody reads length bytes. It grows the buffer as data arrives, so that a false length cannot
// cause a large allocation.
func readBody(from io.Reader, length int) ([]byte, error) {
	b := make([]byte, 0, min(length, initialBodyBuffer))
	for len(b) < length {
		if len(b) == cap(b) {
			b = slices.Grow(b, min(len(b), length-len(b)))
		}
		n, err := io.ReadFull(from, b[len(b):min(cap(b), length)])
		b = b[:len(b)+n]
		if err != nil {
			return nil, err
		}
	}
	return b, nil
}

// maxSingleWrite is the largest body that is sent in one write with its header.
const maxSingleWrite = 16 << 10

// writeFrame writes a head and a body. sent reports whether any byte was
// written.
func writeFrame(to io.Writer, head, body []byte) (sent bool, err error) {
	if len(body) <= maxSingleWrite {
		n, err := to.Write(append(head, body...))
		return n > 0, err
	}
	if n, err := to.Write(head); err != nil {
		return n > 0, err
	}
	_, err = to.Write(body)
	return true, err
}

// transferTime returns the timeout for a body, which is 10 s plus 1 s per 64 KiB.
func transferTime(length int) time.Duration {
	return 10*time.Second + time.Duration(length)*time.Second/(64<<10)
}

// Kinds of a RemoteError.
const (
	RemoteFailed   = "failed"         // the handler returned an error
	RemoteExpired  = "expired"        // the handler timed out
	RemotePanicked = "panicked"       // the handler panicked; the remote node logs the details
	RemoteUnknown  = "unknown_method" // no handler
	RemoteBusy     = "busy"           // the node has too many calls in progress; the request was not executed
	RemoteTooLarge = "too_large"      // the response exceeds MaxBody
)

// RemoteError is the error of a handler on another node.
type RemoteError struct {
	Node   NodeID
	Method string
	Kind   string
	Text   string // at most 4 KiB
}

func (e *RemoteError) Error() string {
	return fmt.Sprintf("node %s: %s: %s", e.Node, e.Method, e.Text)
}

// Limits of the text that a RemoteError carries.
const (
	maxRemoteKind = 64
	maxRemoteText = 4 << 10
)

// remoteError encodes an error as a length-prefixed kind followed by the message.
func remoteError(kind string, err error) []byte {
	text := err.Error()
	text = text[:min(len(text), maxRemoteText)]
	return append(append([]byte{byte(len(kind))}, kind...), text...)
}

// parseRemoteError decodes the output of remoteError.
func parseRemoteError(b []byte, node NodeID, method string) (*RemoteError, error) {
	kind, text, ok := cutText(b)
	if !ok || len(kind) > maxRemoteKind || len(text) > maxRemoteText {
		return nil, fmt.Errorf("error of %d bytes: %w", len(b), errProtocol)
	}
	return &RemoteError{Node: node, Method: method, Kind: string(kind), Text: string(text)}, nil
}
