// Package front is the HTTP server of a gateway. It serves ordinary HTTP/1.1 requests,
// plain or over TLS, with less CPU and memory than net/http, and leaves everything else
// to net/http.
//
// h1.ParseRequest decides which requests are ordinary. When a connection negotiates
// HTTP/2, fails its TLS handshake or sends any other request, it is handed to net/http
// together with the bytes that were read, and stays there. This package therefore never
// rejects a request, and never parses a chunked body. FuzzServers checks that clients
// and handlers see the same as with net/http alone, except that empty lines before the
// first request are ignored.
//
// A connection that waits for its next request is first "warm": it keeps its goroutine
// and its read buffer. After a second, or if too many connections are warm, it is
// "parked" in an epoll instance and holds neither.
//
// Handlers see these differences from net/http:
//
//   - The request body can always be read while the response is written.
//   - A missing Content-Type is not guessed, and Transfer-Encoding is ignored.
//   - The connection cannot be hijacked. Requests for an upgrade go to net/http.
//   - A disconnect is detected only while something waits for the request's context, and only if
//     the client closes the TCP connection. The context is an await.Notifier.
//   - The request's context has the values of the base context, but is cancelled by
//     Server.Close rather than with it.
package front
