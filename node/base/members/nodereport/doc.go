// Package nodereport defines the status report that each node sends to the others every
// second.
package nodereport
