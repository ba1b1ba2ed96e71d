// Package random lets a simulation replace the random numbers of a node, so that a seed repeats a run.
//
// A component that makes random draws in the simulations takes a Source in its options. Everywhere else the
// Source is nil, and uses the generators of the standard library. The only secret that comes from a Source is
// a node's identity, for which Fill uses crypto/rand.
//
// It imports no other package of this module.
package random
