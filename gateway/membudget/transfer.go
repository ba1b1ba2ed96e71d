package membudget

import (
	"bytes"
	"errors"
	"io"
	"time"
)

const (
	pieceSize = Allowance

	// A peer is slow if it takes longer than maxPieceTime for one piece of a body, or
	// longer than maxTransferTime for all pieces so far.
	maxPieceTime    = time.Second
	maxTransferTime = 10 * time.Second

	sweepInterval = 250 * time.Millisecond
)

// transfer is a body that is being received from a peer or sent to one. The budget owns
// its data, so that it can free the memory while the request is blocked on the network.
// The fields are protected by Budget.mu.
type transfer struct {
	account   *Account
	incoming  bool
	pieces    [][]byte
	size      int64         // bytes charged to the account
	since     time.Time     // when the wait for the peer began; zero if there is none
	elapsed   time.Duration // duration of the earlier waits
	discarded bool
}

// discardSlowTransfers frees the memory of slow peers. Requests call it while they wait.
// The slow peer's request gets a 503, or is aborted if its response has begun.
func (b *Budget) discardSlowTransfers() {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	if now.Sub(b.lastSweep) < sweepInterval {
		return
	}
	b.lastSweep = now
	for t := range b.transfers {
		if wait := now.Sub(t.since); !t.since.IsZero() && (wait > maxPieceTime || t.elapsed+wait > maxTransferTime) {
			b.discard(t)
		}
	}
	b.dispatch()
}

// discard frees the memory of a transfer. The caller holds b.mu.
func (b *Budget) discard(t *transfer) {
	b.charge(t.account, -t.size, t.incoming)
	t.pieces, t.size, t.discarded = nil, 0, true
	delete(b.transfers, t)
	if b.favored == t.account {
		b.favored = nil
	}
}

// Close implements io.Closer.
func (t *transfer) Close() error {
	b := t.account.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	b.discard(t)
	b.dispatch()
	return nil
}

// ReadAll reads r until it ends or limit bytes have been read. The result is reserved in
// the account. After an error, the data that was read is lost.
func (a *Account) ReadAll(r io.Reader, limit int) ([]byte, error) {
	a.beforeWait()
	r = io.LimitReader(r, int64(limit))
	if a.unlimited() {
		return io.ReadAll(r)
	}
	piece, err := io.ReadAll(io.LimitReader(r, pieceSize))
	if err != nil {
		return nil, err
	}
	if len(piece) < pieceSize {
		return piece, a.Reserve(len(piece))
	}
	t := &transfer{account: a, incoming: true}
	defer func() { _ = t.Close() }() // Close never fails
	for err == nil {
		if err = a.acquire(pieceSize, true); err != nil {
			return nil, err
		}
		t.add(piece)
		piece, err = readPiece(r)
		if !t.endWait() {
			return nil, ErrSlowPeer
		}
	}
	if err != io.EOF { //nolint:errorlint // a reader returns io.EOF unwrapped, and a wrapped one is a failure
		return nil, err
	}
	// The budget discards a transfer only during a wait for the peer, so t is stable here.
	if err := a.Reserve(int(t.size) + len(piece)); err != nil {
		return nil, err
	}
	return bytes.Join(append(t.pieces, piece), nil), nil
}

// readPiece returns a full piece, or a shorter one and an error. Unlike io.ReadFull, it
// distinguishes the end of a body from a body that was cut short.
func readPiece(r io.Reader) (piece []byte, err error) {
	piece = make([]byte, 0, pieceSize)
	for len(piece) < pieceSize && err == nil {
		var n int
		n, err = r.Read(piece[len(piece):pieceSize])
		piece = piece[:len(piece)+n]
	}
	return piece, err
}

// add stores a piece whose memory has been acquired, and starts the wait for the next.
func (t *transfer) add(piece []byte) {
	b := t.account.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	t.pieces, t.size, t.since = append(t.pieces, piece), t.size+pieceSize, time.Now()
	b.transfers[t] = struct{}{}
}

// endWait ends the wait for the peer and reports whether the transfer still has its data.
func (t *transfer) endWait() bool {
	b := t.account.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	t.elapsed, t.since = t.elapsed+time.Since(t.since), time.Time{}
	return !t.discarded
}

// CloseAfter closes the account, except that data stays reserved until the returned reader
// of data is closed. The caller must keep no other reference to data. Reading fails with
// ErrSlowPeer if the budget has discarded the data.
func (a *Account) CloseAfter(data []byte) io.ReadCloser {
	if a.unlimited() || a.granted == 0 || len(data) <= Allowance {
		a.Close()
		return io.NopCloser(bytes.NewReader(data))
	}
	t := &transfer{account: a, pieces: [][]byte{data}, size: min(a.granted, int64(len(data))), since: time.Now()}
	a.granted -= t.size
	a.Close()
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	a.budget.transfers[t] = struct{}{}
	return t
}

// Read implements io.Reader for an outgoing transfer.
func (t *transfer) Read(p []byte) (int, error) {
	b := t.account.budget
	b.mu.Lock()
	if t.discarded {
		b.mu.Unlock()
		return 0, ErrSlowPeer
	}
	rest, now := t.pieces[0], time.Now()
	n := min(len(p), len(rest))
	t.pieces[0], t.elapsed, t.since = rest[n:], t.elapsed+now.Sub(t.since), now
	b.mu.Unlock()
	if copy(p, rest) == len(rest) {
		return n, io.EOF
	}
	return n, nil
}

// Temporary reports whether err is a refusal that a later attempt may not get.
func Temporary(err error) bool { return errors.Is(err, ErrExhausted) || errors.Is(err, ErrSlowPeer) }
