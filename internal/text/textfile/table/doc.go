// Package table parses CSV files that were exported from a spreadsheet or written by
// hand. On top of encoding/csv, it accepts commas, semicolons or tabs as separators, title
// rows above the header, empty rows, spreadsheet error values and decimal commas.
//
//	text ─► Open (finds the separator and the header) ─► Reader.Next ─► Row ─► Cell
//
// The package does not interpret columns. Callers look up the columns they need with
// Row.Find, and decide how to handle a duplicate column or an ambiguous number. The
// package performs no I/O.
package table
