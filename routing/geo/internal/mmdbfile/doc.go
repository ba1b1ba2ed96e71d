// Package mmdbfile reads a whole file in the MaxMind DB format, as specified at
// https://maxmind.github.io/MaxMind-DB/.
//
// The maxminddb module is designed for single lookups. Verifying and listing a
// city database with it takes seconds, so this package uses it only for the
// metadata. It verifies the data section in one pass (verify.go), walks the
// search tree once (tree.go) and reads fields in place, without allocating
// (value.go). The tests compare the results with those of maxminddb.
package mmdbfile
