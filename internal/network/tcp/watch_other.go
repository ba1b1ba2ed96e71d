//go:build !linux

package tcp

const supported = false

func (*watch) adjust(uintptr) {}
