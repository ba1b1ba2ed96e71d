package front

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	"meridian/gateway/wire/h1"
)

const (
	// maxHeld is the size of the largest body that gets a Content-Length although the
	// handler did not set one. It is the same as in net/http.
	maxHeld = 2 << 10

	// maxBuffered is the number of bytes above which a response is sent without a flush.
	maxBuffered = 4 << 10
	// maxCopied is the largest write that is copied to the output to save a system call.
	maxCopied = 8 << 10

	// maxPooled is the capacity of the largest output buffer that is reused.
	maxPooled = 64 << 10
)

// output holds the bytes of a response that have not been sent.
type output struct {
	b       []byte
	held    []byte       // start of a body whose framing has not been chosen
	headers []headerLine // scratch space for sorting
}

type headerLine struct {
	name   string
	values []string
}

// response implements http.ResponseWriter. It serializes the headers in WriteHeader, so
// it needs no copy of them.
type response struct {
	x       *exchange
	header  http.Header
	out     *output // nil while there is nothing to send
	err     error   // first error of a write to the connection
	status  int     // 0 until the final status has been set
	length  int64   // declared length of the body, or -1
	written int64
	trailer []string // values of the Trailer header

	head         bool // the request is a HEAD request
	closeConn    bool // close the connection after this response
	saidClose    bool // the head contains Connection: close
	hasTrailers  bool
	hasDate      bool
	noLength     bool // the handler has suppressed Content-Length
	framed       bool // the head is complete
	chunked      bool
	fullDuplex   bool
	usedDeadline bool // the handler has set a write deadline
}

// Header implements http.ResponseWriter.
func (w *response) Header() http.Header {
	if w.header == nil {
		w.header = http.Header{}
	}
	return w.header
}

// Serves reports whether w belongs to a request that this package has read. If such a
// request has no body, the handler may modify everything in it but its method.
func Serves(w http.ResponseWriter) bool {
	_, ok := w.(*response)
	return ok
}

// WriteHeader implements http.ResponseWriter.
func (w *response) WriteHeader(status int) {
	if w.status != 0 {
		return
	}
	if status < 100 || status > 999 {
		panic("invalid status code " + strconv.Itoa(status))
	}
	out := w.output()
	out.b = appendStatusLine(out.b, status)
	w.length, w.hasDate, w.hasTrailers, w.saidClose, w.trailer = -1, false, false, false, nil
	w.noLength = false
	w.appendHeaders(status)
	if status < 200 && status != http.StatusSwitchingProtocols {
		out.b = append(out.b, "\r\n"...)
		_ = w.send() // later writes return the error
		return
	}
	w.status = status
	if w.length >= 0 || !bodyAllowed(status) {
		w.endHead(false)
	}
}

func appendStatusLine(b []byte, status int) []byte {
	b = strconv.AppendInt(append(b, "HTTP/1.1 "...), int64(status), 10)
	text := http.StatusText(status)
	if text == "" {
		text = "status code " + strconv.Itoa(status)
	}
	return append(append(append(b, ' '), text...), "\r\n"...)
}

func bodyAllowed(status int) bool {
	return status >= 200 && status != http.StatusNoContent && status != http.StatusNotModified
}

// appendHeaders appends the handler's headers, sorted by name.
func (w *response) appendHeaders(status int) {
	out := w.out
	lines := out.headers[:0]
	for name, values := range w.header {
		if w.inspect(name, values, status) {
			lines = append(lines, headerLine{name, values})
		}
	}
	slices.SortFunc(lines, func(a, b headerLine) int { return strings.Compare(a.name, b.name) })
	for _, line := range lines {
		out.b = h1.AppendResponseHeader(out.b, line.name, line.values)
	}
	clear(lines)
	out.headers = lines
}

// inspect records what a header means for the connection, and reports whether it is
// sent.
func (w *response) inspect(name string, values []string, status int) bool {
	switch name {
	case "Content-Length":
		w.noLength = len(values) == 0
		return bodyAllowed(status) && w.setLength(values)
	case "Content-Type":
		return status != http.StatusNotModified
	case "Transfer-Encoding":
		return false
	case "Connection":
		w.saidClose = slices.Equal(values, []string{"close"})
		return w.saidClose
	case "Date":
		w.hasDate = true
	case "Trailer":
		w.trailer = values
	}
	w.hasTrailers = w.hasTrailers || len(w.trailer) > 0 || strings.HasPrefix(name, http.TrailerPrefix)
	return true
}

// setLength records the value of Content-Length, and reports whether it is valid.
func (w *response) setLength(values []string) bool {
	if len(values) != 1 {
		return false
	}
	n, err := strconv.ParseUint(values[0], 10, 63)
	if err == nil {
		w.length = int64(n)
	}
	return err == nil
}

// endHead chooses the framing of the body and completes the head. complete says whether
// the handler has returned.
func (w *response) endHead(complete bool) {
	out := w.out
	if !w.hasDate {
		out.b = append(time.Now().UTC().AppendFormat(append(out.b, "Date: "...), http.TimeFormat), "\r\n"...)
	}
	w.closeConn = w.closeConn || w.saidClose || w.x.conn.server.draining.Load() || !w.fullDuplex && w.x.body.tooLarge()
	if w.closeConn && !w.saidClose {
		out.b = append(out.b, "Connection: close\r\n"...)
	}
	w.appendFraming(complete)
	out.b = append(out.b, "\r\n"...)
	w.framed = true
	w.appendBody(out.held)
	out.held = out.held[:0]
}

// appendFraming appends the header that delimits a body without a declared length.
func (w *response) appendFraming(complete bool) {
	switch out := w.out; {
	case w.length >= 0 || !bodyAllowed(w.status):
	case complete && !w.noLength && !w.hasTrailers && (!w.head || len(out.held) > 0):
		w.length = int64(len(out.held))
		out.b = append(strconv.AppendInt(append(out.b, "Content-Length: "...), w.length, 10), "\r\n"...)
	case !w.head:
		w.chunked = true
		out.b = append(out.b, "Transfer-Encoding: chunked\r\n"...)
	}
}

// Write implements http.ResponseWriter.
func (w *response) Write(p []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	switch {
	case len(p) == 0:
		return 0, nil
	case !bodyAllowed(w.status):
		return 0, http.ErrBodyNotAllowed
	}
	if w.written += int64(len(p)); w.length >= 0 && w.written > w.length {
		return 0, http.ErrContentLength
	}
	if !w.framed && w.written <= maxHeld {
		w.out.held = append(w.out.held, p...)
		return len(p), nil
	}
	if !w.framed {
		w.endHead(false)
	}
	if err := w.writeBody(p); err != nil {
		return 0, err
	}
	return len(p), nil
}

// writeBody adds p to the output, which it sends if it has grown large. A large p is not
// copied, because a slow client would keep both copies in memory.
func (w *response) writeBody(p []byte) error {
	if len(p) <= maxCopied || w.head {
		if w.appendBody(p); w.out != nil && len(w.out.b) > maxBuffered {
			return w.send()
		}
		return w.err
	}
	if w.chunked {
		out := w.output()
		out.b = append(strconv.AppendInt(out.b, int64(len(p)), 16), "\r\n"...)
	}
	if w.send() == nil && w.write(p) == nil && w.chunked {
		out := w.output()
		out.b = append(out.b, "\r\n"...)
	}
	return w.err
}

func (w *response) appendBody(p []byte) {
	if len(p) == 0 || w.head {
		return
	}
	out := w.output()
	if w.chunked {
		out.b = append(strconv.AppendInt(out.b, int64(len(p)), 16), "\r\n"...)
		out.b = append(append(out.b, p...), "\r\n"...)
		return
	}
	out.b = append(out.b, p...)
}

// output returns the output buffer, taking one from the pool if necessary.
func (w *response) output() *output {
	if w.out == nil {
		w.out = w.x.conn.server.outputs.Get()
	}
	return w.out
}

// send writes the output to the connection and releases the buffer.
func (w *response) send() error {
	out := w.out
	if out == nil {
		return w.err
	}
	err := w.write(out.b)
	w.out, out.b = nil, out.b[:0]
	if cap(out.b) <= maxPooled {
		w.x.conn.server.outputs.Put(out)
	}
	return err
}

func (w *response) write(p []byte) error {
	if w.err != nil {
		return w.err
	}
	if _, w.err = w.x.conn.nc.Write(p); w.err != nil {
		w.x.ctx.cancel()
	}
	return w.err
}

// FlushError sends everything that has been written. It is called by
// http.ResponseController.
func (w *response) FlushError() error {
	if w.WriteHeader(http.StatusOK); !w.framed {
		w.endHead(false)
	}
	return w.send()
}

// Flush implements http.Flusher.
func (w *response) Flush() { _ = w.FlushError() }

// finish completes the response, and reports whether the connection can be reused.
func (w *response) finish() bool {
	if w.WriteHeader(http.StatusOK); !w.framed {
		w.endHead(true)
	}
	if w.chunked {
		out := w.output()
		out.b = append(w.appendTrailers(append(out.b, "0\r\n"...)), "\r\n"...)
	}
	err := w.send()
	if w.usedDeadline {
		_ = w.x.conn.nc.SetWriteDeadline(time.Time{}) // if the connection is closed, the next read fails
	}
	truncated := !w.head && bodyAllowed(w.status) && w.length >= 0 && w.written != w.length
	return err == nil && !w.closeConn && !truncated
}

// abandon drops the unsent output after a panic.
func (w *response) abandon() { w.out, w.err = nil, http.ErrAbortHandler }

// appendTrailers appends the trailers that were declared, and those that have
// http.TrailerPrefix.
func (w *response) appendTrailers(b []byte) []byte {
	for _, list := range w.trailer {
		for name := range strings.SplitSeq(list, ",") {
			if name = http.CanonicalHeaderKey(strings.TrimSpace(name)); httpguts.ValidTrailerHeader(name) {
				b = h1.AppendResponseHeader(b, name, w.header[name])
			}
		}
	}
	for name, values := range w.header {
		if name, ok := strings.CutPrefix(name, http.TrailerPrefix); ok {
			b = h1.AppendResponseHeader(b, name, values)
		}
	}
	return b
}

// SetReadDeadline sets the deadline for reading the request body. It is called by
// http.ResponseController.
func (w *response) SetReadDeadline(t time.Time) error { return w.x.conn.setReadDeadline(t) }

// SetWriteDeadline sets the deadline for writing the response. It is called by
// http.ResponseController.
func (w *response) SetWriteDeadline(t time.Time) error {
	w.usedDeadline = true
	return w.x.conn.nc.SetWriteDeadline(t)
}

// EnableFullDuplex declares that the handler may read the request body after the
// response has begun. It is called by http.ResponseController.
func (w *response) EnableFullDuplex() error {
	w.fullDuplex = true
	return nil
}
