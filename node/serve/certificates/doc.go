// Package certificates obtains TLS certificates for the gateways' host names from an
// ACME certificate authority, renews them, and distributes them to every gateway.
//
//	hosts in the plan ─┐                 ┌─► GetCertificate on all gateways
//	clock, ARI ────────┴► ACME order ────┴─► encrypted record ─► every node's disk
//	                        │
//	                        └► TXT record (DNS-01), served by our name servers
//
// Each host has one replicated record (hostRecord). It holds the current certificate
// and key, any pending order, and the failure count and retry time. A node that takes
// over resumes from the record, so an order is not placed twice.
//
// Among the live nodes that can decrypt the records, the longest-running one makes the
// first attempt. After a failure the next node tries, in case only one of them cannot
// reach the authority. A first certificate is retried within seconds if the attempt cost
// none of the rate limits, or if the delegation changes after a failed validation (retry.go).
//
// A revocation is sent by the node that receives the request. It then marks the record
// as due, and the replacement is ordered like any other renewal.
//
// Records are encrypted with the keys in node.secretsKeyFile before they leave this
// package. The admin API exposes neither private keys nor order details.
package certificates
