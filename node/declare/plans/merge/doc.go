// Package merge applies the differences between two documents to a third, object by object. It has no state.
// Applying a document, undoing a change and rolling back are all such merges.
//
// An object is an entry of a top-level list, an endpoint, a pool member, a record set, a file, or any other
// top-level key. It is named as in the admin API: backend/pay-eu, endpoint/shop/us, recordSet/www:A,
// file/auth.xml, safety. Objects are compared as canonical JSON, and only those that differ are decoded.
package merge
