// Package membudget limits the memory that a node spends on buffered and parsed bodies.
//
// A node has one Budget. Each request opens an Account, reserves memory before it
// allocates it, and closes the Account when it is done. The first Allowance bytes of an
// Account need no lock and never wait, so small requests are unaffected by large ones.
//
// If the budget is full, a request waits for up to MaxWait and then gets ErrExhausted.
// Waiting requests are served oldest first. These rules keep them moving:
//
//   - Incomplete bodies may fill half of the budget, so that complete ones can still be
//     processed. One body at a time may exceed that half, so that one always completes.
//   - If the waiting requests together hold the memory that the oldest of them needs,
//     the youngest fail immediately. This resolves what would be a deadlock.
//   - A body is charged as it arrives, not by its declared length. While requests are
//     waiting, the buffers of peers that send or receive slowly are discarded.
//   - New requests of a service that holds more than its share wait outside the queue.
//
// Memory that the node can do without, such as a copy of a body for a retry, is reserved
// with Budget.TryReserve. It never waits and is limited to a quarter of the budget.
//
// A nil Budget or Account has no limit.
package membudget
