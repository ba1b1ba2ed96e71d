// Package resource reads and changes single entries of a service document, such as one
// profile or one backend. api.ResourceKinds lists the kinds.
//
// A Document decodes only the entries that it is asked for. Applying an edit yields a new
// bundle, which the caller compiles and commits like any other. The package has no state, so
// the primary and the command line use the same code.
//
// Record sets are a view of the zone file text under the key records (records.go).
//
// An ETag covers one entry with its endpoints or members and its files, so edits of other entries do not change it.
// Entries are returned in the canonical form, in which the region of a backend is azureRegion, for example.
package resource
