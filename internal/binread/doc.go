// Package binread reads the fields of a binary message that may be truncated or damaged.
package binread
