// Package arch checks the project's architecture rules in a test: which package may
// import which, which packages must be deterministic, and where state may live.
//
// It parses the source with go/parser and does not resolve types, so it is fast and
// needs no build. Load reads a file system into a Tree, and each Rule turns the Tree
// into Findings. There is no list of exceptions. If a rule is wrong, change it for all
// packages. Each rule has an archive under testdata that violates it, which proves that
// the rule can fail.
package arch
