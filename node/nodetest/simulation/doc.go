// Package simulation tests whole nodes on fake time and an in-memory network, in scripted scenarios and in
// worlds that are generated from a seed. The README of node/nodetest describes them.
package simulation
