//go:build !linux

package l4

func newMover(p *Proxy) mover { return newPlainMover(p) }
