package policy

import (
	"errors"
	"net/http"
	"strings"

	"meridian/gateway/policy/coding"
	"meridian/gateway/policy/expr"
)

// ReasonUnreadableBody is the reason in context.LastError if a policy needs a body that is
// partial or cannot be decompressed.
// The status is 415 for a request with an unknown coding, 400 for a damaged request, and 502 for such a
// response or for a byte range that the backend sends although Range was ignored.
const ReasonUnreadableBody = "BodyNotReadable"

// requestReadableBody changes a request so that the policies can read the response's body as far
// as they need it. It reports whether they need all of it. A client could otherwise evade a filter
// by fetching a secret in several ranges.
// If they need its text, the backend is offered only gzip and deflate.
// It is also applied to the request that a <send-request mode="copy"> copies from the client's.
func (r *run) requestReadableBody(needs responseNeeds, method string, h http.Header) (whole bool) {
	if needs.text {
		coding.Restrict(h)
	}
	if r.policyRange || !needs.whole {
		return false
	}
	if method != http.MethodPut && method != http.MethodPatch && inBytes(h.Get("Range")) { // some APIs upload in ranges
		h.Del("Range")
		h.Del("If-Range")
	}
	return true
}

// acceptRawBody reports whether the running step may have the raw bytes in place of the text of a
// body that cannot be decoded.
func (r *run) acceptRawBody() bool {
	s := r.step
	if r.call != nil {
		s = r.call.step
	}
	if s == nil || r.p.bodies.useOf(s) == useDecides {
		return false
	}
	r.readRawBody = true
	_ = r.did("the body cannot be decoded, so it is read as it was sent")
	return true
}

// excuses reports whether the error of a step must not fail the request. That is the case if the
// step only observes, and an expression has failed after a body was undecodable or partial. The
// same holds for a response header that is computed from a partial body.
func (r *run) excuses(s *step, err error) bool {
	if !r.readRawBody && r.clientRange == nil || r.call != nil || r.p.bodies == nil {
		return false
	}
	failure, ok := errors.AsType[*expr.Error](err)
	if !ok || failure.Budget {
		return false
	}
	how := r.p.bodies.useOf(s)
	return how == useObserves || how == useAnnotates && r.readsPartialResponse(s)
}

func (r *run) readsPartialResponse(s *step) bool {
	response := r.x.Response
	return r.section == outbound && s.reads.Includes(expr.ResponseBody) && response != nil && isByteRange(response.HTTP)
}

// notePolicyRange records that a policy has chosen the byte range, so a partial response is expected.
func (r *run) notePolicyRange(toResponse bool) {
	if r.call != nil {
		r.call.needsWholeBody = false
	} else if !toResponse {
		r.policyRange = true
	}
}

// requireWholeBody refuses a byte range, which a client may have requested in a way that is
// specific to the backend.
func requireWholeBody(resp *http.Response) error {
	if isByteRange(resp) {
		const message = "The backend sent a byte range, but a policy needs the whole body."
		return &Failure{Reason: ReasonUnreadableBody, Message: message, Status: http.StatusBadGateway, Text: message}
	}
	if inBytes(resp.Header.Get("Accept-Ranges")) {
		resp.Header.Del("Accept-Ranges")
	}
	return nil
}

func isByteRange(resp *http.Response) bool {
	return resp.StatusCode == http.StatusPartialContent &&
		(inBytes(resp.Header.Get("Content-Range")) || strings.HasPrefix(resp.Header.Get("Content-Type"), "multipart/byteranges"))
}

// inBytes reports whether a range header counts bytes. Other units are used for pagination.
func inBytes(value string) bool { return strings.HasPrefix(strings.ToLower(value), "bytes") }

// isRangeHeader reports whether a header decides the byte range. Azure Storage prefers its own.
func isRangeHeader(name string) bool { return name == "Range" || name == "X-Ms-Range" }
