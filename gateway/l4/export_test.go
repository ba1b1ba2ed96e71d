package l4

// Plain has datagrams moved as on systems without a loop for them. It is called before
// there are listeners.
func Plain(p *Proxy) { p.udpEngine = newPlainEngine(p) }
