//go:build !linux

package l4

func newUDPEngine(p *Proxy) udpEngine { return newPlainEngine(p) }
