package gateway

import (
	"io"
	"net/http"
)

// findRules looks up the rules of the API that a client's request is for.
func (x *exchange) findRules() bool {
	if x.g.opts.RulesOf != nil {
		x.rules = x.g.opts.RulesOf(x.r)
	}
	return false
}

// checkBodySize refuses a body whose declared length is too large. requestBody limits the others.
func (x *exchange) checkBodySize() bool {
	return x.rules.Exceeds(x.in.ContentLength) && x.refuse(ReasonLargeBody)
}

// send writes the status and the body of a response whose headers are complete.
func (x *exchange) send(res *http.Response) error {
	if x.rules.MayCompress(res) && hasBody(res) && x.in.Method != http.MethodHead {
		return x.sendCompressed(res)
	}
	x.w.WriteHeader(res.StatusCode)
	return x.w.copyBody(res)
}

func (x *exchange) sendCompressed(res *http.Response) (err error) {
	buffer := x.g.buffers.Get()
	defer x.g.buffers.Put(buffer)
	x.g.compressor.Send(&x.w, x.r, func(w http.ResponseWriter) {
		w.WriteHeader(res.StatusCode)
		_, err = io.CopyBuffer(partWriter{w, res.ContentLength < 0}, struct{ io.Reader }{res.Body}, buffer[:])
	})
	return err
}

// partWriter flushes each part of a response that may be a stream.
type partWriter struct {
	w        http.ResponseWriter
	isStream bool
}

func (w partWriter) Write(p []byte) (int, error) {
	n, err := w.w.Write(p)
	if err == nil && w.isStream {
		err = http.NewResponseController(w.w).Flush()
	}
	return n, err
}
