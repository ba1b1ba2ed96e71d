// Package yamldoc reads a YAML or JSON document into structs, and collects its problems.
//
// Parse builds a tree of values with their positions, and Decode fills a struct from it according to the
// rule tags of its fields. Callers add their own errors to the same Report by Path. Validation continues
// after an error, so that the user sees all problems in one run. Each problem is reported as
//
//	file:line:column: path: message
package yamldoc
