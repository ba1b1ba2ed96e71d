// Package integration tests whole nodes and clusters in one process, in real time and with sockets on loopback.
package integration
