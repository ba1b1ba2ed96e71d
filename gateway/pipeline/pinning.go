package pipeline

import "meridian/gateway/record"

// Unpin closes the backend connections that are pinned to a client connection.
func (p *Pipeline) Unpin(id record.ConnID) { p.backends.Unpin(id) }
