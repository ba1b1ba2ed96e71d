// Package overridetable holds the replicated overrides, and the logical clock that orders
// them. Package overrides writes them.
package overridetable
