// Package custommetric holds the Prometheus metrics that policies emit. It imports nothing
// else from this module.
//
// Names and labels can come from requests, so their number and length are limited. A value
// that would need a series beyond the limits is added to a series with the label
// overflow="true" instead, which keeps totals correct.
package custommetric
