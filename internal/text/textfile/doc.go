// Package textfile reads text files written by users, such as configuration documents,
// policies, tables, keys, certificates and tokens.
//
// Its functions enforce a size limit, and pass the content through Decode, which is the only
// place that converts between encodings. The subpackage table parses CSV files.
//
// The package imports no other package of this module, so any package can use it.
package textfile
