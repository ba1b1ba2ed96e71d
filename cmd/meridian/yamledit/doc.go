// Package yamledit changes single entries of a YAML or JSON text, and keeps its comments and layout.
package yamledit
