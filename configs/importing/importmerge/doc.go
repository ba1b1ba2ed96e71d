// Package importmerge works out how to add an imported service document to an existing one.
//
// The result is a list of edits and a list of conflicts. The edits remove nothing but the delegation of an
// imported zone (zones.go). Whatever both documents have alike is added once, so repeating an import changes
// nothing. DNS data is compared by name (names.go), and everything else by entry (merge.go).
// Additions that would disturb existing traffic are conflicts too (traffic.go).
package importmerge
