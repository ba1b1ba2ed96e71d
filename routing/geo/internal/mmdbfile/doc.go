// Package mmdbfile reads a whole file in the MaxMind DB format, as specified at
// https://maxmind.github.io/MaxMind-DB/.
//
// The maxminddb module is designed for single lookups. With it, a node that has
// no cached copy of DB-IP City Lite needs almost three times as long to start, and
// a quarter more memory. This package therefore uses it only for the metadata. It
// verifies the data section in one pass (verify.go), walks the search tree once
// (tree.go) and reads fields in place, without allocating (value.go).
//
// The tests compare the results with those of maxminddb.
package mmdbfile
