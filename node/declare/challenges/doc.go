// Package challenges manages temporary TXT records, which certificate authorities query
// before they issue a certificate (DNS-01, RFC 8555 §8.4).
//
//	admin API, DNS updates, node/serve/certificates ─► Change ─► replica.Set ─► Texts ─► DNS server
//
// Each combination of name and text is a separate record, so one name can have several
// challenges at the same time. Records are replicated to all nodes and stored on disk
// until they expire.
package challenges
