package pipeline

// markUsed notes that the API and the operation have received a request. It reads
// the flags first, so that requests do not contend for them.
func (m *match) markUsed() {
	if !m.api.used.Load() {
		m.api.used.Store(true)
	}
	if m.op != nil && !m.op.used.Load() {
		m.op.used.Store(true)
	}
}

// TakeUsed reports the APIs and operations of the live generation that have
// received requests since the last call. For an API itself operation is empty.
func (p *Pipeline) TakeUsed(yield func(api, operation string)) {
	g := p.live.Load()
	if g == nil {
		return
	}
	for _, a := range g.table.apis {
		if a.used.Swap(false) {
			yield(a.config.Name, "")
		}
		for _, op := range a.operations {
			if op.used.Swap(false) {
				yield(a.config.Name, op.name)
			}
		}
	}
}
