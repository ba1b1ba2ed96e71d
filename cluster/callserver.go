package cluster

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"os"
	"sync/atomic"
	"time"

	"meridian/internal/loglimit"
	"meridian/internal/panics"
)

// Read timeouts of a call stream.
const (
	headerTimeout     = 10 * time.Second // limits the wait for the first request, and for the rest of a partial header
	serverIdleTimeout = idleTime + 15*time.Second
)

// Limits on incoming calls.
const (
	maxCalls           = 512 // concurrent handlers
	maxCallStreamsEach = 2 * maxCallsEach
	maxCallStreams     = 2048
	maxBodies          = 256 << 20 // bytes of all requests that are in memory
)

// callServer handles incoming calls from other nodes.
type callServer struct {
	handlers     map[string]Handler
	logger       *slog.Logger
	metrics      *streamMetrics
	streams      *limiter[NodeID]
	running      *limiter[NodeID]
	bodies       atomic.Int64
	malformedLog loglimit.Limiter
}

func newCallServer(handlers map[string]Handler, logger *slog.Logger, m *streamMetrics) *callServer {
	return &callServer{
		handlers: handlers, logger: logger, metrics: m,
		streams: newLimiter[NodeID](maxCallStreamsEach, maxCallStreams), running: newLimiter[NodeID](maxCallsEach, maxCalls),
	}
}

// add registers an internal method. It must be called before serving starts.
func (s *callServer) add(method string, h Handler) {
	all := map[string]Handler{method: h}
	maps.Copy(all, s.handlers)
	s.handlers = all
}

// callStream is the server side of a call connection.
type callStream struct {
	*callServer
	conn net.Conn
	in   *bufio.Reader
	from NodeID
}

// serve handles calls sequentially until the stream ends or the accepting context is canceled.
// Running handlers continue until the working context is canceled.
func (s *callServer) serve(accepting, working context.Context, conn net.Conn, from NodeID) {
	defer conn.Close()
	if !s.streams.acquire(from) {
		s.metrics.refuse("busy")
		return
	}
	defer s.streams.release(from)
	defer context.AfterFunc(accepting, func() { _ = conn.SetReadDeadline(time.Unix(1, 0)) })() // if this fails, the next AfterFunc still closes the connection
	defer context.AfterFunc(working, func() { conn.Close() })()
	stream := &callStream{callServer: s, conn: conn, in: bufio.NewReader(conn), from: from}
	for wait := headerTimeout; ; wait = serverIdleTimeout {
		if err := stream.next(accepting, working, wait); err != nil {
			if errors.Is(err, errProtocol) {
				s.malformed(from, err)
			}
			return
		}
	}
}

func (s *callServer) malformed(from NodeID, err error) {
	s.metrics.refuse("malformed")
	if skipped, ok := s.malformedLog.Allow(1, time.Second); ok {
		s.logger.Warn("peer stream closed", "node", string(from), "error", err, "lines_skipped", skipped)
	}
}

// next waits for one request, handles it and writes the response. If it returns an error, the
// caller must close the connection.
func (s *callStream) next(accepting, working context.Context, wait time.Duration) error {
	if err := s.conn.SetReadDeadline(time.Now().Add(wait)); err != nil {
		return err
	}
	if accepting.Err() != nil {
		return accepting.Err()
	}
	if _, err := s.in.Peek(1); err != nil {
		return err
	}
	if err := s.conn.SetReadDeadline(time.Now().Add(headerTimeout)); err != nil {
		return err
	}
	r, length, err := readRequestHead(s.in)
	if err != nil {
		return err
	}
	if err := s.conn.SetReadDeadline(time.Now().Add(transferTime(length))); err != nil {
		return err
	}
	a, err := s.respond(working, r, length)
	if err != nil {
		return err
	}
	if err := s.conn.SetWriteDeadline(time.Now().Add(transferTime(len(a.body)))); err != nil {
		return err
	}
	_, err = writeFrame(s.conn, a.head(), a.body)
	return err
}

var errBusy = errors.New("too many calls")

// respond reads a request's body and runs its handler. If the node is busy, it discards the body
// and returns RemoteBusy.
func (s *callStream) respond(working context.Context, r request, length int) (callResponse, error) {
	defer s.bodies.Add(-int64(length))
	if s.bodies.Add(int64(length)) > maxBodies || !s.running.acquire(s.from) {
		_, err := io.CopyN(io.Discard, s.in, int64(length))
		return s.refusal(RemoteBusy, errBusy), err
	}
	defer s.running.release(s.from)
	body, err := readBody(s.in, length)
	if err != nil {
		return callResponse{}, err
	}
	r.body = body
	return s.handle(working, r)
}

func (s *callStream) refusal(kind string, err error) callResponse {
	s.metrics.served.WithLabelValues(kind).Inc()
	return callResponse{status: statusError, body: remoteError(kind, err)}
}

// handle runs the handler for r. The handler's context is canceled when the caller disconnects or
// the request times out.
func (s *callStream) handle(working context.Context, r request) (callResponse, error) {
	ctx, cancel := context.WithTimeout(working, min(r.timeout, maxCallTime))
	defer cancel()
	if err := s.conn.SetReadDeadline(time.Time{}); err != nil {
		return callResponse{}, err
	}
	done := make(chan callResponse, 1)
	go func() {
		a := s.run(ctx, r)
		_ = s.conn.SetReadDeadline(time.Unix(1, 0)) // interrupts Peek; if this fails, Peek returns when the client disconnects
		done <- a
	}()
	_, err := s.in.Peek(1)
	if err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		return <-done, nil
	}
	cancel()
	<-done
	return callResponse{}, err
}

func (s *callStream) run(ctx context.Context, r request) callResponse {
	body, kind, err := s.invoke(ctx, r)
	if err != nil {
		return s.refusal(kind, err)
	}
	if len(body) > MaxBody {
		return s.refusal(RemoteTooLarge, fmt.Errorf("response of %d bytes: %w (the limit is %d)", len(body), ErrTooLarge, MaxBody))
	}
	s.metrics.served.WithLabelValues("ok").Inc()
	return callResponse{status: statusOK, body: body}
}

func (s *callStream) invoke(ctx context.Context, r request) (body []byte, kind string, err error) {
	defer func() {
		if p := recover(); p != nil {
			panics.Log(s.logger, "peer call handler panicked", p, "node", string(s.from), "method", r.method)
			body, kind, err = nil, RemotePanicked, errors.New("the handler panicked")
		}
	}()
	handler, ok := s.handlers[r.method]
	if !ok {
		return nil, RemoteUnknown, fmt.Errorf("unknown method %q", r.method)
	}
	body, err = handler(ctx, s.from, r.body)
	return body, kindOf(err), err
}

func kindOf(err error) string {
	if errors.Is(err, context.DeadlineExceeded) {
		return RemoteExpired
	}
	return RemoteFailed
}
