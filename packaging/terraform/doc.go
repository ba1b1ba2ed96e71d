// Command terraform-provider-meridian manages a cluster from Terraform or OpenTofu through
// the admin API. It is a separate module, so that nodes do not depend on the plugin libraries.
//
// Profiles, locations and record sets are entries of the service document, and share one
// implementation, planResource. Their arguments are derived from a JSON Schema, so a new
// document key needs no change here.
//
// The cluster stores values in a canonical form, which may differ from the configuration.
// The provider does not repeat those rules. It keeps the configured values in the state for
// as long as the entry has the ETag that writing them returned.
// After an import or drift, another spelling, such as PT2M for 2m0s, appears once as a difference.
//
// A node may be outdated, so the state changes only after a confirmation; see confirm.go.
package main
