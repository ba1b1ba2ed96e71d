// Package udp has sockets that answer datagrams: one call per datagram, octets
// in, octets out, from the address that was queried.
//
// It owns the sockets, their options and buffers, and the loop that reads and
// writes. It does not interpret datagrams, and imports nothing else of this
// module.
//
// Data flows one way:
//
//	Open ─► Serve: read ─► Answer ─► write      until Stop, then what has arrived is answered
//
// On Linux a loop reads and writes many datagrams with one system call, in a
// thread that waits in the kernel (batched_linux.go). Elsewhere it reads one
// after the other (portable.go). Open makes the choice; the tests of one are
// those of the other.
package udp
