// Package epoll lets one goroutine wait for many sockets, so that an idle connection
// needs no goroutine. It works only on Linux. Elsewhere, New returns
// errors.ErrUnsupported.
package epoll
