// Package rawio reads from and writes to non-blocking sockets without notifying the Go
// scheduler.
//
// Package net announces each system call to the scheduler, because it might block. That
// keeps the runtime's monitor thread awake, and makes it move work to other threads when
// a write takes a few microseconds longer than usual. For a proxy, this costs about as
// much as parsing the request. Calls on a non-blocking socket never block, so they do
// not need it.
//
// On systems other than Linux, and with the race detector, ordinary system calls are
// used.
package rawio
