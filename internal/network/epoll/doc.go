// Package epoll lets one goroutine wait for many sockets, so that an idle connection
// needs no goroutine.
package epoll
