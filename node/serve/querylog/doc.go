// Package querylog writes DNS queries and their replies to a file or socket in the dnstap format.
//
//	dnsserver worker ─► Record ─► bounded queue ─► encoder ─► file or socket
//
// Record only copies an entry, and drops it if the queue is full. One goroutine does all
// encoding and I/O. It runs once a second, or when many entries are queued, because waking
// it costs more than answering a query.
//
// Messages omit the server's own address. If the rate limit suppresses a reply, only the query is logged.
package querylog
