// Package policy parses, compiles and runs policy documents written for Azure API
// Management.
//
// It contains the parser, the catalogue of supported elements, the linking of scopes at
// <base />, and the code that runs a request through the four sections. It needs a
// custom parser because policy documents are not valid XML: they contain unescaped
// expressions. The expression language between @( and ) is implemented in gateway/policy/expr.
// Policies reach backends and rate limits through the Host interface.
//
// Read substitutes named values into the text (source), parses it into elements with
// positions (scanner), and compiles these into steps (compiler). The result is one Tree
// per scope, and Link combines the trees into a Program. Read reports every error that
// can be detected without a request, with its file, line and column. A Program is
// immutable and safe for concurrent use; per-request state is in an Exchange.
// Program.Destinations finds the backends that a Program can select, without running a
// request. Each step records the parts of context that it reads (reads.go), which determine
// cache keys. What the steps do with a body (bodyuse.go) determines the codings and ranges that a
// backend may send, and whether a body that cannot be decoded is refused.
//
// The documents of a plan share a Library, so that each fragment is parsed once, and compiled once
// for each position at which it is included. The Library also estimates the memory that the
// documents need, and stops the compilation at a limit.
//
// Each policy element is one catalogue entry that defines its attributes and behaviour.
// Related elements share a file. If a value cannot be evaluated, its term panics with
// the error, which aborts the element, and the run recovers the panic (see performed).
package policy
