// Package rawio reads from and writes to non-blocking sockets without notifying the Go
// scheduler.
//
// Package net notifies the scheduler of each system call, in case the call blocks. These
// notifications keep the runtime's monitor thread (sysmon) awake, and that thread moves work to
// other threads when a write takes a few microseconds longer than usual. For a proxy, this costs
// about as much as parsing the request. Calls on a non-blocking socket never block, so the
// notifications are unnecessary.
//
// Innermost and Buffered look through the wrappers of connections and bodies.
//
// With the race detector, ordinary system calls are used.
package rawio
