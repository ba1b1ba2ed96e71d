//go:build !linux

package tcp

const supported = false

func (*watch) adjust(uintptr) {}

func retransmissions(uintptr) uint8 { return 0 }
