// Package table reads tables as spreadsheets and people save them: with commas,
// semicolons or tabs, a title above the header, empty rows, error values, decimal
// commas and pasted typography.
//
//	text ─► Open (finds the separator and the header) ─► Reader.Next ─► Row ─► Cell
//
// It knows nothing about what the columns mean. Callers find theirs with Row.Find,
// and decide what to do about a column that is there twice or a number that is
// ambiguous. The package is pure.
package table
