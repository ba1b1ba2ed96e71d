// Package random lets a simulation replace the random numbers of a node, so that a seed repeats a run.
//
// A component whose draws affect traffic or timing takes a Source in its options. Outside of simulations
// the Source is nil, and uses the generators of the standard library. Keys, tokens and nonces come directly
// from crypto/rand.
//
// It imports no other package of this module.
package random
