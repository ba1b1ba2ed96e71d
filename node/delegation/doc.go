// Package delegation checks that a zone's delegation in its parent zone, and the
// answers of its name servers, match the plan. Resolvers cannot resolve a zone that is
// not delegated, or that is unsigned although its parent has a DS record for it.
//
// A Checker runs periodically and on request. It queries the parent's name servers and
// the zone's own name servers over UDP and TCP, and returns its findings as an
// api.ZoneCheck.
package delegation
