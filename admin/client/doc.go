// Package client calls the admin API, and fails over between several nodes.
//
// A Client starts with the first server in its list, and then stays with the server
// that responded last. It moves on to the next server if it cannot connect within a
// second, or if the server hangs. Only GET requests are ever sent to more than one
// server. A request that changes something is retried on the same server, with the same
// idempotency key.
//
// A failed call returns one of three errors:
//
//	*api.Fault     the server responded with an error
//	*ConnectError  no server responded, and no change was sent
//	*UnknownError  a change was sent, but its outcome is unknown
//
// The package shares the types in admin/api with the server, and does not import the
// server itself.
package client
