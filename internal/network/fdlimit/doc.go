// Package fdlimit reads the limit on open files, so that components can size their use of sockets.
// It also reserves file descriptors for listeners that must work when the limit is reached.
package fdlimit
