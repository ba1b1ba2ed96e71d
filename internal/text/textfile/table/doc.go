// Package table parses CSV-like files that were exported from a spreadsheet or written
// by hand. It accepts commas, semicolons or tabs as separators, title rows above the
// header, empty rows, spreadsheet error values, decimal commas and typographic
// characters.
//
//	text ─► Open (finds the separator and the header) ─► Reader.Next ─► Row ─► Cell
//
// The package does not interpret columns. Callers look up the columns they need with
// Row.Find, and decide how to handle a duplicate column or an ambiguous number. The
// package performs no I/O.
package table
