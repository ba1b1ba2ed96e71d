// Package sourcetest keeps Go's test cache correct for tests that build or list a program. Go notices the
// files that a test reads, but not those that the test's child processes read.
//
// It imports no other package of this module.
package sourcetest
