// Package pasted recognizes the characters that word processors, web pages and
// input methods put in place of ASCII: curly quotes, dashes, special spaces,
// invisible characters and full-width forms.
//
// Readers of tables replace them with Plain. Readers of documents, where the exact
// text may matter, leave them alone and name them in errors and warnings.
//
// The package is pure and imports nothing of this module.
package pasted
