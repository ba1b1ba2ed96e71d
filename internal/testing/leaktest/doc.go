// Package leaktest is test support for packages that check for leaked
// goroutines at the end of their tests. goleak waits less than half a second
// for goroutines that are about to end, and on a busy machine they may not run
// within that time.
//
// It imports nothing else of this module.
//
// Data flows one way:
//
//	testing.M ─► Settled ─► goleak.VerifyTestMain ─► exit code
package leaktest
