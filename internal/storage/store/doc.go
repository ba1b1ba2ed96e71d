// Package store saves named blobs to disk atomically. After a crash, a blob has either
// its old or its new contents, never a mixture.
//
// A blob NAME has up to four files: NAME.current, NAME.previous (the generation before
// it) and, during a save, NAME.new and NAME.kept. Each file begins with a header that
// holds a magic number, the format version, the time, the length, and a SHA-256
// checksum of these fields, the name and the data (header.go). Save writes and syncs
// NAME.new, retains the current file as the previous generation if it is valid, renames
// the new file into place and syncs the directory. Load verifies the checksum. If the
// current generation is corrupt, it returns the previous one and marks it as such.
//
// A file that cannot be read, for example because of its permissions, may still be intact.
// That is a ReadError, not damage, and Preserve keeps such a file from being replaced.
//
// SaveReserved is for small state that must be saved even on a full disk (reserve.go).
//
// State that is too large to rewrite on every change goes into a Database instead.
//
// Failures are returned as errors, so that the caller can continue with its in-memory
// state. The package does not interpret the data and imports no other package of this
// module.
package store
