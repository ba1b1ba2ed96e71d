// Package bufpool reuses buffers, so that the request path does not have to
// allocate them. It is a typed wrapper around sync.Pool.
package bufpool
