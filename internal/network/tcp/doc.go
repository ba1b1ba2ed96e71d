// Package tcp detects that the other end of a TCP connection is gone without
// closing it: its machine lost power, or the network between broke.
//
// It owns one rule: a peer that acknowledges is alive, however long it reads
// nothing. TCP_USER_TIMEOUT alone does not implement it: the kernel counts a
// window that stays closed, and a single lost probe, like a missing response.
// So Watch sets that option only while sent data is unacknowledged.
//
// RoundTrip reads the kernel's round-trip time of a connection.
//
// The package does not depend on what connections carry, and imports nothing else of
// this module.
package tcp
