// Package textfile reads the text files that people save: documents, policies,
// tables, keys, certificates and tokens. Whatever editor, shell or spreadsheet
// has saved them, the result is the same: UTF-8 without a byte-order mark, with
// lines that end in LF or CRLF.
//
// Its subpackages read tables (table) and recognize pasted typography (pasted).
//
// It imports nothing of this module, so that every package that opens a user's
// file can use it.
package textfile
