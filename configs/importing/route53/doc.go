// Package route53 translates the records and health checks of Amazon Route 53 into static records
// and profiles.
//
//	JSON (listing.go) ─► groups (translate.go) ─► profile trees (tree.go) ─► tables (render.go)
//
// Each record set becomes an endpoint (endpoint.go) with its health check (healthcheck.go), and the
// routing policy combines the endpoints of a group (policy.go, geolocation.go, cidr.go). Behaviour
// that no single profile has is composed from nested ones.
package route53
