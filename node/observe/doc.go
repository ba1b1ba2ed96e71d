// Package observe is the stage for what nodes measure: probe results, the addresses of names, the reachability
// of name servers, latency, load, and which nodes are ready to serve.
package observe
