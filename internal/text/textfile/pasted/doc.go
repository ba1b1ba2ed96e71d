// Package pasted detects the characters that word processors, web pages and input
// methods substitute for ASCII: curly quotes, typographic dashes, special spaces,
// invisible characters and full-width forms.
//
// Table parsers replace these characters by calling Plain. Configuration parsers leave
// them unchanged, because the exact text may matter, and point them out in errors and
// warnings.
//
// The package performs no I/O and imports no other package of this module.
package pasted
