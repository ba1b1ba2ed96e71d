// Package reach checks that the name servers of other locations answer queries. Gossip uses
// other ports, so nothing else shows promptly that a firewall blocks port 53 in one region.
//
// A Checker sends one UDP query to each name server address every ten seconds (checker.go).
// A missing reply can also be caused by this node's own network, so it is reported only with
// evidence that queries can get through. Those rules are pure (judge.go).
// If several nodes announce one address with BGP, only the nearest of them is checked.
//
// Package delegation checks what the name servers answer, less often.
package reach
