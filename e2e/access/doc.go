// Package access tests the admin API of real nodes and its clients: tokens, teams, single sign-on,
// the audit log, the dashboard and the Terraform provider.
package access
