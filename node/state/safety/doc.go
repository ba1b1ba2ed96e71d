// Package safety examines a plan before it is applied.
//
// Compare lists the DNS answers that would change. Check runs the safety checks, which
// put a dangerous plan on hold. Neither changes what the node serves.
package safety
