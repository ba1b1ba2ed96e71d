// Package policytest runs a policy file against a simulated request, caller and backend. It sends nothing.
package policytest
