// Package accesslog samples events and writes them as lines of JSON, without ever blocking its caller.
// The caller chooses the fields.
package accesslog
