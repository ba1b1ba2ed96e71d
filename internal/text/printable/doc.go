// Package printable decides which characters nodes accept in the texts that they exchange, such as
// the reason of an override.
package printable
