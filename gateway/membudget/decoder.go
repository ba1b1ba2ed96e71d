package membudget

import "time"

// budgetPerDecoder is the part of the budget for each decoder that may run at a time. A decoder's own
// memory is at most half of that.
const budgetPerDecoder = 32 << 20

// StartDecoder waits until the request may run a decoder with a large window, and returns the function
// that ends its turn. Reserving the window instead would let a few small bodies exhaust the budget.
func (a *Account) StartDecoder() (done func(), err error) {
	if a.unlimited() {
		return func() {}, nil
	}
	turns := a.budget.decoders
	var canceled <-chan struct{}
	if a.request != nil {
		canceled = a.request.Done()
	}
	a.beforeWait()
	began := time.Now()
	defer func() { a.waited += time.Since(began) }()
	select {
	case turns <- struct{}{}:
		return func() { <-turns }, nil
	case <-time.After(MaxWait):
	case <-canceled:
	}
	return nil, ErrExhausted
}
