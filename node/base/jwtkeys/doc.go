// Package jwtkeys replicates the public signing keys of identity providers, so that a gateway
// can validate tokens although it has never reached the provider.
//
// Each provider has one record with its whole key set. A later record replaces it, which also
// removes the keys that the provider has withdrawn. Package jwt decides when to save a key set
// and when to use a saved one.
package jwtkeys
