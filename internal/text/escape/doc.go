// Package escape shows input in error messages, so that characters that are invisible or
// resemble ASCII can be recognized.
package escape
