// Package fdlimit reads the limit on open files, so that components can size their use of sockets.
package fdlimit
