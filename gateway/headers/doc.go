// Package headers decides which HTTP headers a gateway forwards, removes and adds: hop-by-hop
// headers, the client's identity as proxies report it, CDN-Loop and the request ID. It also validates
// a request's host and target. Header names must be in canonical form.
package headers
