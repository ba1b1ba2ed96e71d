// Package policy parses, compiles and runs policy documents written for Azure
// API Management.
//
// It owns the parser (documents are not XML, because they contain expressions
// as people type them), the catalogue of elements, the linking of scopes at
// <base />, and the run of one request through the four sections. The language
// between @( and ) is gateway/expr. Backends, listeners and rate limits are
// outside of this package: a policy reaches them through Host. It imports
// gateway/expr and nothing else of this module.
//
// Data flows one way: text → named values filled in (source) → elements with
// their positions (scanner) → steps (compiler, by the catalogue) → Tree, one
// per scope → Link → Program. Read rejects every error that can be detected
// without a request, with file, line and column. A Program is immutable and
// serves any number of requests at once. The state of a request is in its
// Exchange. Program.Destinations finds the backends that a Program can choose,
// without a request.
//
// Each element of the language is one entry of the catalogue with its
// attributes and its behaviour, in the same file as related elements. If a
// value cannot be evaluated, its element ends: terms panic with the error, and
// the run recovers it (see performed).
package policy
