// Package certificates orders certificates for the names that the gateways answer
// for, renews them, and gives them to every gateway.
//
//	plan: which names ─┐                 ┌─► GetCertificate of all gateways
//	clock, ARI ────────┴► order (ACME) ─► record, sealed ─► all nodes, on their disks
//	                        │
//	                        └► TXT record (DNS-01), answered by our own name servers
//
// All that is known of a name is one record (item): the certificate in use with its
// key, an order that was begun, failures and when to try again. Whichever node acts
// reads there how far the last one got, and goes on: an order is not placed twice.
//
// Of the nodes that can open the records and send reports, the one that runs longest
// begins. After a failed attempt the next one has its turn, since it may be that only
// one of them cannot reach the authority.
//
// A revocation is sent by the node that receives the request. It then marks the record
// as due, and the replacement is ordered like any other renewal.
//
// Records are encrypted with the keys of node.secretsKeyFile before they leave this
// package. What others see of them is in admin/api: no key, and nothing of an order.
package certificates
