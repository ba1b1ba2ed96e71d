// Package plandiff compares two plans. It lists the changed settings, and the removals that clients would notice.
package plandiff
