// Package longtest marks tests that compute for seconds and have no concurrency
// that shorter tests lack. The race detector makes them ten to twenty times
// slower, so `make race` skips them and `make plain` runs them: it takes every
// package whose tests import this one.
//
// It imports nothing of this module.
package longtest
