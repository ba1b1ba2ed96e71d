// Package expr implements the subset of C# used in API Management policy expressions,
// which is the text between @( and ), or between @{ and }.
//
// It contains the lexer, the parser, the static types, and the members of the context
// object and of the supported .NET types. Evaluation reproduces .NET's error messages
// and Azure's quirks. Of this module, it imports only gateway/membudget,
// gateway/mtls, gateway/policy/coding and gateway/wire/urlpath.
//
// Compile turns text into tokens, a syntax tree and finally typed closures (a Program).
// It reports every error that can be found without a request as a Problem with its
// offset in the source. A Program is immutable and safe for concurrent use; per-request
// data is in a Context. Compile also records which parts of context are read (reads.go).
//
// Where .NET would throw an exception, a closure panics with an *Error. The lexer and
// the parser also panic on syntax errors. Compile, Eval, try and the Try… methods
// recover these panics, so they never leave the package.
//
// Bodies, strings, collections and parsed JSON are charged to the request's memory
// account (memory.go). Parsed JSON is its text and a compact index (jsondocument.go).
//
// An evaluation that does much work first waits for a turn on the CPU (cpu.go).
//
// To add a member, add a row to the table of its type (…Members, see member), and run
// go generate to update the manual. To add a type, add a row to classes. To add a
// language construct, add a node with a compile method.
package expr
