// Package lifecycle starts the components of a node in phases, runs their background tasks, and stops them.
//
// A component that starts something registers a stop hook with the node's Group.
// Hooks run in reverse order of registration, so a component stops before the
// components that it depends on. The Group also detects that the process was
// suspended, because other nodes may have taken over its work in the meantime.
package lifecycle
