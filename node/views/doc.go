// Package views makes the answers of the admin API from what is in service and
// from the records that nodes share:
//
//	current.Live, registry, reports, rows of observers ─► Views ─► admin API
//
// It has no state apart from a cached summary of the learned latency table, and makes
// changes only through the packages it reads.
package views
