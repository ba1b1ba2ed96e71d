// Package geotest is test support for packages that locate clients: an atlas of
// a few networks, because the tables of the whole world take seconds to build
// under the race detector. For benchmarks it also has the real table with a large
// learned one.
//
// It imports geo, routing/geo/rtt and routing.
package geotest
