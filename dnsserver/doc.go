// Package dnsserver answers DNS queries over UDP and TCP.
//
// It owns the transports, EDNS, client subnets, cookies, response rate
// limiting, the static part of the zones and the View: every name with its
// packed answers, built when a routing.Snapshot is published. It decides
// nothing about endpoints, and it reads no clock and no random source below its
// socket loops.
//
// Data flows one way:
//
//	Content (zones, records, routing.Snapshot) ─► Build ─► View      once per plan
//	View + routing.Snapshot ─► With ─► View                          once per publish
//	Texts ─► WithTexts ─► View                                       once per change of TXT records that live for a while
//	socket loop ─► worker.respond ─► socket loop                     once per query: bytes in, bytes out
//	socket loop ─► answerUpdate ─► Options.Update ─► reply           once per signed update (RFC 2136), in a goroutine of its own
//
// A worker belongs to one socket loop or to one connection. It loads the
// current View once per query and runs the steps listed in respond.go over one
// exchange; no step waits, locks or does I/O, so a reply leaves as soon as its
// query has been read. The exceptions are a rate-limited log line for a refused
// update or signature, and Options.UnknownLabel, through which the beacon learns the
// resolvers of clients. It is called only for names that do not exist.
//
// Messages are parsed and written here without a library: a server of miekg/dns
// starts a goroutine for each packet without a limit, and its messages
// allocate. miekg/dns packs the data of static records, writes and reads the
// messages of Ask, which go through the same worker, reads and signs updates, and
// checks every reply in the tests.
package dnsserver
