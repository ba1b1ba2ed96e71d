// Package liquid renders the Liquid templates of set-body in API Management's dialect.
//
// Parsing, control flow and most filters come from github.com/osteele/liquid. That library
// has no limits and follows Shopify's dialect, so Compile first rewrites the template
// (dialect.go). It translates JSONArrayFor, rejects unknown filters and any tag that could
// read a file, and inserts calls that account for steps, time and memory.
//
// A template sees context and JSON bodies through expr.Inspector (object.go), and shares
// the memory limits of expressions. XML bodies are parsed in xml.go. Like an expression, a
// rendering aborts by panicking with an *expr.Error, which never leaves Render.
package liquid
