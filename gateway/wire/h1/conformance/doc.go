// Package conformance holds the tests that every http.RoundTripper for an HTTP/1.1
// backend must pass. They run against net/http's Transport and against
// gateway/wire/h1, both alone and through gateway/backend (see clients_test.go).
//
// The backend in these tests is a raw TCP server on loopback, which records the
// bytes that it receives and replies with prepared ones.
//
// Where more than one behavior is acceptable, the test case is marked lax. But a
// RoundTripper must never mix up the bytes of two responses, write something that
// a backend could read as two requests, or retry a request that is not idempotent.
package conformance
