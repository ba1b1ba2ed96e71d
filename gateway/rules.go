package gateway

import (
	"net/http"

	"meridian/internal/network/rawio"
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

// send writes the status and the body of a response whose headers are complete. A response that arrives in a
// single chunk is sent with a single write.
func (x *exchange) send(res *http.Response) error {
	if !hasBody(res) || x.in.Method == http.MethodHead {
		x.w.WriteHeader(res.StatusCode)
		return nil
	}
	if x.rules.MayCompress(res) {
		if sent, err := x.sendCompressed(res); sent {
			return err
		}
	}
	if x.w.WriteHeader(res.StatusCode); res.ContentLength < 0 && rawio.Buffered(res.Body) == 0 {
		if err := x.w.FlushError(); err != nil { // a streaming client needs the headers before the first byte of the body
			return err
		}
	}
	return x.w.copyBody(res, x.w.writeChunk)
}

func (x *exchange) sendCompressed(res *http.Response) (sent bool, err error) {
	sent, err = x.g.compressor.Send(&x.w, x.r, res, func(w http.ResponseWriter) error {
		w.WriteHeader(res.StatusCode)
		return x.w.copyBody(res, func(p []byte, _ bool) error {
			if _, err := w.Write(p); err != nil || len(p) == 0 || res.ContentLength >= 0 {
				return err
			}
			return http.NewResponseController(w).Flush() // the next part may take long
		})
	})
	if sent && err == nil && x.in.ProtoMajor >= 2 {
		err = x.w.FlushError() // while the stall timer still runs
	}
	return sent, err
}
