package grpcwire

import (
	"net/http"
	"strconv"
)

// Code is a gRPC status code.
type Code uint8

// The status codes, in the order of their numbers.
const (
	OK Code = iota
	Cancelled
	Unknown
	InvalidArgument
	DeadlineExceeded
	NotFound
	AlreadyExists
	PermissionDenied
	ResourceExhausted
	FailedPrecondition
	Aborted
	OutOfRange
	Unimplemented
	Internal
	Unavailable
	DataLoss
	Unauthenticated
	NumCodes
)

// String returns the code's standard name, such as "UNAVAILABLE".
func (c Code) String() string {
	return [NumCodes]string{
		"OK", "CANCELLED", "UNKNOWN", "INVALID_ARGUMENT", "DEADLINE_EXCEEDED", "NOT_FOUND", "ALREADY_EXISTS", "PERMISSION_DENIED",
		"RESOURCE_EXHAUSTED", "FAILED_PRECONDITION", "ABORTED", "OUT_OF_RANGE", "UNIMPLEMENTED", "INTERNAL", "UNAVAILABLE", "DATA_LOSS",
		"UNAUTHENTICATED",
	}[c]
}

// StatusOf returns the grpc-status in headers or trailers, and whether there is one. A
// value that is not a standard code yields Unknown.
func StatusOf(h http.Header) (Code, bool) {
	values := h[HeaderStatus]
	if len(values) == 0 {
		return Unknown, false
	}
	n, err := strconv.ParseUint(values[0], 10, 8)
	if err != nil || n >= uint64(NumCodes) {
		return Unknown, true
	}
	return Code(n), true
}

// statusClientClosed is nginx's status for a request that the client abandoned.
const statusClientClosed = 499

// HTTPStatus returns the HTTP status that c counts as in circuit breakers and metrics.
// It follows google.rpc.Code, except that Unimplemented is 404 rather than 501, because
// any client can cause it by calling a method that does not exist.
func (c Code) HTTPStatus() int {
	switch c {
	case OK:
		return http.StatusOK
	case Cancelled:
		return statusClientClosed
	case InvalidArgument, FailedPrecondition, OutOfRange:
		return http.StatusBadRequest
	case Unauthenticated:
		return http.StatusUnauthorized
	case PermissionDenied:
		return http.StatusForbidden
	case NotFound, Unimplemented:
		return http.StatusNotFound
	case AlreadyExists, Aborted:
		return http.StatusConflict
	case ResourceExhausted:
		return http.StatusTooManyRequests
	case Unavailable:
		return http.StatusServiceUnavailable
	case DeadlineExceeded:
		return http.StatusGatewayTimeout
	}
	return http.StatusInternalServerError
}

// CodeFor returns the code with which an HTTP response is reported to a gRPC client. It
// follows the mapping that gRPC clients apply themselves, but is more specific for
// timeouts, limits and status 500.
func CodeFor(httpStatus int) Code {
	switch httpStatus {
	case http.StatusBadRequest, http.StatusInternalServerError, http.StatusLoopDetected:
		return Internal
	case http.StatusUnauthorized:
		return Unauthenticated
	case http.StatusForbidden:
		return PermissionDenied
	case http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusNotImplemented:
		return Unimplemented
	case http.StatusRequestTimeout, http.StatusGatewayTimeout:
		return DeadlineExceeded
	case http.StatusRequestEntityTooLarge, http.StatusTooManyRequests:
		return ResourceExhausted
	case http.StatusMisdirectedRequest, http.StatusBadGateway, http.StatusServiceUnavailable:
		return Unavailable
	}
	return Unknown
}
