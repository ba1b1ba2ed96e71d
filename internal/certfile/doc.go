// Package certfile reads a TLS certificate and its private key from PEM files.
//
// The admin server, the gateway and the configuration check all use it, so they
// accept the same files and report the same errors. The servers decide when to read
// the files again, and keep their previous certificate if that fails.
package certfile
