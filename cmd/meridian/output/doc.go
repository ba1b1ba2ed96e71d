// Package output writes results as tables that fit the terminal, or as TSV, JSON or YAML. It escapes
// control characters, so that text from a node cannot send commands to the terminal.
package output
