// Package simnet is a simulated network in memory, for tests of whole clusters
// inside a synctest bubble: packets and streams between hosts, with loss,
// delay, duplication, one-way cuts, partitions, small MTUs, a firewall, and
// hosts that freeze or die.
//
//	Host.ListenPacket, Listen, Dial ─► Link (delay, loss and other faults) ─► the other host's socket
//
// Faults are random per link, derived from the network's seed and the time. A packet's fate
// therefore depends only on the packets that its link carries at the same instant. Everything
// waits on channels and timers only: a bubble sees it as idle, and its clock runs on.
// It has no goroutine of its own.
//
// It contains no protocol and imports only seedtest.
package simnet
