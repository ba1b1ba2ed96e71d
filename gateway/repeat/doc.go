// Package repeat decides when a service's request gets a second attempt. It does no I/O.
//
// Package backend makes the attempt (second.go), and outlier.Pairs draws the conclusions.
package repeat
