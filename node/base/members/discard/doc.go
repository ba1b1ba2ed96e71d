// Package discard implements the command that discards the records of a compromised node.
// The operator has to confirm the exact list of records, because the loss of an override or
// a subscription affects traffic.
// Certificates and DNSSEC keys stay in use so that clients are not affected, and have to be replaced later.
package discard
