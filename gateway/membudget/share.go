package membudget

import (
	"time"

	"meridian/gateway/fairshare"
)

const shareInterval = 50 * time.Millisecond

// awaitShare delays the first reservation of an account while its service holds more than its share. It waits
// outside the queue, so that it delays no other service. Delaying later reservations could cause a deadlock.
func (a *Account) awaitShare() error {
	if a.Service == nil || a.age != 0 || !a.Service.Exceeds(a.usage()) {
		return nil
	}
	a.beforeWait()
	tick := time.Tick(shareInterval)
	for ; a.waited < MaxWait; a.waited += shareInterval {
		if a.budget.discardSlowTransfers(); !a.Service.Exceeds(a.usage()) {
			return nil
		}
		select {
		case <-tick:
		case <-a.request.Done():
			return ErrExhausted
		}
	}
	if !a.Service.Admit(a.usage()) {
		return ErrExhausted
	}
	return nil
}

func (a *Account) usage() fairshare.Usage {
	s := a.budget.Stats()
	return fairshare.Usage{Resource: fairshare.Memory, Held: a.Service.Memory.Load(), Used: s.Used, Limit: s.Limit}
}
