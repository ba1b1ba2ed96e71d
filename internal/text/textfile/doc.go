// Package textfile reads text files written by users, such as configuration documents,
// policies, tables, keys, certificates and tokens.
//
// Editors, shells and spreadsheets save text in different encodings. The functions of
// this package always return UTF-8 without a byte-order mark, with lines that end in LF
// or CRLF, and they enforce a size limit.
//
// The subpackage table parses CSV-like files, and pasted detects typographic characters
// in text that was copied from a word processor or a web page.
//
// The package imports no other package of this module, so any package can use it.
package textfile
