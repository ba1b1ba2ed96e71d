package l4

// Plain switches to the portable UDP engine. It must be called before there are any
// listeners.
func Plain(p *Proxy) { p.udpEngine = newPlainEngine(p) }
