// Package dnssec creates and imports DNSSEC keys, and decides when a zone may move from
// one key to the next. It does no I/O and takes the time as a parameter.
//
// There is one procedure, the double-signature rollover of RFC 6781 §4.1.2 and RFC 7583
// §3.3.1. Every key is published and signs for as long as the zone has it, so the same
// steps serve for the first key, for a new algorithm and for leaving an imported pair:
//
//  1. Publishing: wait until all name servers use the new key, and older answers have expired.
//  2. AwaitingDS: offer the new DS record, and wait until the parent has replaced the old one.
//  3. Retiring: wait until the old DS record has expired, and then delete the old key.
//
// A new algorithm's key and signatures appear together, which RFC 6840 §5.11 requires
// validators to accept. Deleted keys are kept for a grace period (deleted.go).
//
// DSState is a second, smaller state machine, which decides whether a zone may be served
// without signatures.
package dnssec
