package expr

import (
	"errors"
	"strings"

	"meridian/gateway/membudget"
)

const (
	// stepBytes is the memory charged for each evaluation step (see maxSteps). It pays for small
	// allocations, such as list elements, dictionary entries and JSON tokens.
	stepBytes = 64
	// stepsPerReservation is the number of evaluation steps between two memory reservations.
	stepsPerReservation = 64
	// valueBytes is the size of a Value.
	valueBytes = 48
	// minReleaseBytes is the least memory that is worth releasing before the request ends.
	minReleaseBytes = 4 << 10
	// bodyCopies raises the allocation limit of expressions that transform a body. They may
	// allocate an extra bodyCopies times the body's size. The factor is generous, because just
	// indenting JSON can multiply its size.
	bodyCopies = 8
)

// bodyRoom returns how many bytes an evaluation may allocate in addition to maxBytes. It grows with
// the largest body that the request has read so far. Bodies read by earlier expressions count too,
// because they may be stored in variables.
func (x *Context) bodyRoom() int {
	if x == nil {
		return 0
	}
	return bodyCopies * x.maxBody
}

// noteBody raises the limit on allocations if a body is the largest one read so far.
func (f *frame) noteBody(size int) {
	if size > f.x.maxBody {
		f.bytesLeft += bodyCopies * (size - f.x.maxBody)
		f.x.maxBody = size
	}
}

// Reserve reserves n bytes in the request's memory account. The error is an *Error.
func (x *Context) Reserve(n int) error {
	if err := x.Memory.Reserve(n); err != nil {
		return bodyError(err)
	}
	return nil
}

// BudgetError converts an error from the memory budget to an *Error.
func BudgetError(err error) error { return bodyError(err) }

// bodyError converts an error from the memory budget or from reading a body.
func bodyError(err error) *Error {
	switch {
	case membudget.Temporary(err):
		return &Error{Kind: Memory, Message: err.Error(), Budget: true}
	case errors.Is(err, membudget.ErrTooLarge):
		return &Error{Kind: Limit, Message: "The request needs more memory than gateway.limits.bodyMemoryMiB allows.", Budget: true}
	}
	return fail(Body, "reading the body: "+err.Error())
}

// reserve reserves n bytes for the running evaluation, and panics if they are not
// available. It does nothing outside of an evaluation.
func (x *Context) reserve(n int) {
	if x == nil || !x.metered {
		return
	}
	if err := x.Reserve(n); err != nil {
		panic(err)
	}
	x.scratch += n
	x.compute(n / scanBytesPerStep)
}

// release returns n bytes that the running evaluation has reserved.
func (x *Context) release(n int) {
	if x != nil && x.metered {
		x.Memory.Release(n)
		x.scratch -= n
	}
}

// beginMetering starts to charge an evaluation to the request's memory account.
func (x *Context) beginMetering() {
	if x != nil && x.Memory != nil {
		x.metered, x.scratch = true, 0
	}
}

// endMetering releases the temporary memory of an evaluation. The result stays charged to the
// request.
//
// Nothing is released if the result or any variable is an object, because the object may still
// refer to that memory.
func (x *Context) endMetering(result Value) Value {
	if x == nil || !x.metered {
		return result
	}
	if x.scratch >= minReleaseBytes && result.o == nil && !x.hasObjectVariable() {
		result.s = strings.Clone(result.s) // copy, because a substring would keep the whole string in memory
		x.release(max(0, x.scratch-len(result.s)))
	}
	x.metered = false
	return result
}

func (x *Context) hasObjectVariable() bool {
	for _, v := range x.Variables {
		if v.o != nil {
			return true
		}
	}
	return false
}
