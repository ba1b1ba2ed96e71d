// Package longtest marks the tests that `make test` leaves to `make check`. Both `make test` and
// `make race` pass -short.
//
// It imports no other package of this module.
package longtest
