// Package resolver queries recursive DNS servers for the addresses of names and
// caches them: for backends, for targets of probes and for flattened endpoints.
// It does not recurse itself.
//
// It imports dnswire only. Its users see netip addresses, names and errors with
// a Kind; no type of miekg/dns leaves the package.
//
// Data flows one way:
//
//	Client      one query to one server ─► a checked message
//	servers     order in which servers are tried
//	lookup      one family of one name: attempts, aliases, negative answers ─► result
//	family      PURE: result, now ─► addresses of one family, and when to query again
//	doubt       compares a negative answer with those to other names ─► accepted or not
//	Resolver    the cache: Lookup waits, Cached never does, Watch keeps names fresh
//
// A name keeps its addresses while its servers fail, for Options.StaleFor; and
// while it is answered negatively, until three answers in a row agree.
package resolver
