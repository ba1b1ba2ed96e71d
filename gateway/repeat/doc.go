// Package repeat limits the second attempts of a service. It does no I/O.
//
// Package backend makes the attempt (second.go), and outlier.Outage says when it is needed.
package repeat
