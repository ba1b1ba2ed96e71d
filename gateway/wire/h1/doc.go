// Package h1 is an HTTP/1.1 client for a single address. Its Transport is an
// http.RoundTripper with a connection pool, and needs fewer goroutines and allocations
// than http.Transport.
//
// Name resolution, address checks and the TLS handshake are left to Options.Dial. The
// package also provides the request parser and header writer for package front.
//
// RoundTrip takes an idle connection from the pool or dials a new one, and runs an
// exchange on it. If the request has no body, or a small one that has arrived, the calling
// goroutine writes it and reads the response. Other bodies are sent by a separate
// goroutine, so that the backend can respond before it has read them. The connection
// returns to the pool once the whole response has been read, provided that no data is
// left over. A Keep-Alive header in a response can lower the connection's idle timeout and
// limit its number of requests.
//
// Before an idle connection is used, one system call checks that the backend has neither
// closed it nor sent anything. Without that check, a request that cannot be repeated could
// fail, or receive bytes that were not meant for it.
//
// Responses must follow RFC 9112 strictly: lines end with CRLF, only one framing is
// declared, headers are not folded, and numbers have no sign. Any violation or
// unexpected byte closes the connection.
//
// In this package, "head" means the request or status line together
// with the headers.
package h1
