// Package seedtest runs simulations on fake time so that a seed repeats its run, as far as Go allows. The order
// of goroutines, of maps and of timers that fire together cannot be fixed.
package seedtest
