// Package resolver is a caching stub resolver. It queries recursive DNS servers for the
// addresses of backends, probe targets and flattened endpoints.
//
// Its API uses netip addresses, names and errors with a Kind. Only Query, Records and DS expose
// miekg/dns records.
//
// It is built in layers:
//
//	Client      sends one query to one server and validates the reply
//	servers     chooses the order in which servers are tried
//	lookup      resolves one address family of a name, with retries and CNAME chains
//	search      consults the hosts file and the search domains, if Options.LikeHost is set
//	family      holds the addresses of one family and schedules their refresh (pure)
//	doubt       decides whether to trust a negative answer by comparing it with other names
//	Resolver    is the cache: Lookup may block, Cached never does, Watch refreshes names
//
// If the servers fail, a name keeps its last addresses for Options.StaleFor. If the
// servers answer negatively, it keeps them until three consecutive answers agree.
//
// The caller can add two other sources: the data of names for which it is authoritative
// (local.go), and another resolver's addresses for names that the servers do not resolve
// (borrowed.go).
package resolver
