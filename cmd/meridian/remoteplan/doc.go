// Package remoteplan exchanges plans and edits with a running cluster, and maps the problems that
// nodes report back to the user's files.
package remoteplan
