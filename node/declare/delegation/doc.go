// Package delegation checks that a zone's delegation in its parent zone, and the
// answers of its name servers, match the plan. Resolvers cannot resolve a zone that is
// not delegated, or whose signatures do not match its parent's DS records.
//
// A Checker runs periodically and on request. It queries the parent's name servers and
// the zone's own name servers over UDP and TCP, and returns its findings as an
// api.ZoneCheck. For DNSSEC, it compares the DS records with each server's keys (trust.go)
// and validates sample answers (signatures.go).
//
// On request, it also checks the public host names (hosts.go): where they lead (hosttarget.go), and
// whether their CAA records allow certificates (caa.go). These findings never become problems,
// because a name may be behind a CDN, or not be moved yet.
//
// Key changes depend on two lookups. Checker.ParentDS follows the delegations from the root
// (public.go) and validates the parent's answers (proof.go). The parent can be another zone of
// the plan, if that is delegated (nested.go). Checker.ServerKeys shows how each delegated server signs.
package delegation
