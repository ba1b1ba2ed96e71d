// Package fieldtest checks handwritten comparisons of structs, so that a field which is added later cannot
// be forgotten in them.
package fieldtest
