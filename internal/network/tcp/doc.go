// Package tcp detects TCP peers that have disappeared without closing the connection,
// for example after a power failure or a network outage.
//
// A peer that acknowledges packets is considered alive, even if it reads nothing for a
// long time. TCP_USER_TIMEOUT alone does not give this behavior, because the kernel
// treats a receive window that stays closed, or a single lost probe, as a missing
// response. Watch therefore sets that option only while sent data is unacknowledged.
//
// RoundTrip returns the kernel's round-trip time estimate for a connection.
//
// The package is independent of the application protocol and imports no other package
// of this module.
package tcp
