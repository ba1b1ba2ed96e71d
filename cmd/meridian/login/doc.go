// Package login signs a person in through the cluster's identity provider, and keeps the sessions
// in their configuration directory.
package login
