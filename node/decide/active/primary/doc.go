// Package primary runs the primaryCheck of endpoints, which passes where a database has its primary.
// The results are this node's own, and change no health status.
package primary
