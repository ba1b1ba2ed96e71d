// Package clocktest runs tests in bubbles, where the clock is fake. It also
// makes times as if the clock had been set between two readings, which time.Now
// returns only if the machine's clock is changed.
//
// It imports nothing of this module.
package clocktest
