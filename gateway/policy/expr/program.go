package expr

import (
	"fmt"
	"math/rand/v2"
	"net/url"
	"sync"
)

const (
	maxSteps = 100_000 // limit on the work in one evaluation, such as calls and loop iterations
	maxBytes = 4 << 20 // limit on a body's size and on one evaluation's allocations; see also bodyRoom
)

// Literal is a string in the source and its position.
type Literal struct {
	Text       string
	IgnoreCase bool // whether the comparison ignores case
	At         int  // offset in the source
}

// Program is a compiled expression. It is immutable and may be evaluated by
// any number of goroutines.
type Program struct {
	run     code
	slots   int
	steps   int
	bytes   int
	prefix  string
	regions []Literal
	absent  nullUsage
	reads   Reads
	warned  []Problem
	frames  *sync.Pool
}

// Compile compiles a policy expression. src is the text inside @(…), or inside @{…} if block is
// true. want is the required result type, which is Any, String, Bool or Int. On failure, Compile
// returns at least one Problem.
func (s Shared) Compile(src string, block bool, want Type) (p *Program, problems []Problem) {
	c := &compiler{src: src, want: want, shared: s, paths: contextPaths{}}
	defer func() {
		if e, ok := recovered[*Problem](recover()); ok {
			p, problems = nil, []Problem{*e}
		}
	}()
	x := c.source(block)
	if len(c.problems) > 0 {
		return nil, c.problems
	}
	p = &Program{run: x.run, slots: c.slots, steps: maxSteps, bytes: maxBytes, prefix: c.prefix, regions: c.regions, absent: c.absent, warned: c.warnings}
	for _, path := range c.paths {
		c.reads.Add(path)
	}
	p.reads = c.reads
	p.frames = &sync.Pool{New: func() any { return &frame{locals: make([]Value, p.slots), stack: make([]Value, 0, 8)} }}
	return p, nil
}

// recovered returns the panic value r if it has type E. It panics again with any other non-nil
// value.
func recovered[E any](r any) (E, bool) {
	e, ok := r.(E)
	if r != nil && !ok {
		panic(r)
	}
	return e, ok
}

// Regions returns the string literals that are compared with
// context.Deployment.Region.
func (p *Program) Regions() []Literal { return p.regions }

// Warnings returns the problems in code that compiles but would always fail at run time.
func (p *Program) Warnings() []Problem { return p.warned }

// Text evaluates the expression and formats the result like C#'s ToString. Null becomes "".
func (p *Program) Text(x *Context) (string, error) {
	v, err := p.eval(x, func(f *frame, v Value) Value { return Text(f.resultText(v)) })
	return v.s, err
}

// Body evaluates the expression for use as a message body. Results other than byte[] are converted
// to text. The data is charged to x.Memory, so pass it to Message.SetReservedBody.
// Serializing JSON briefly needs memory for several copies of the text, in addition to the parsed body.
func (p *Program) Body(x *Context) (data []byte, err error) {
	_, err = p.eval(x, func(f *frame, v Value) Value {
		var text string
		if v.k != kBytes {
			text = f.resultText(v)
		}
		size := len(text) + len(v.bytes())
		if err := x.Reserve(size); err != nil {
			panic(err)
		}
		data = append(append(make([]byte, 0, size), text...), v.bytes()...)
		return null()
	})
	return data, err
}

// resultText converts the result of an evaluation to text.
func (f *frame) resultText(v Value) string {
	t := v.token()
	if t == nil || t.k == kJValue {
		return v.String()
	}
	s := writeJSON(f.x, t, true, maxText)
	if len(s) > maxText {
		panic(fail(Limit, fmt.Sprintf("The JSON text is longer than %d bytes.", maxText)))
	}
	return s
}

// Bool evaluates an expression of type Bool, without allocations of its own. If
// the result is not a bool, the error is an *Error of kind Cast.
func (p *Program) Bool(x *Context) (bool, error) {
	v, err := p.Eval(x)
	if err == nil && v.k != kBool {
		err = castError()
	}
	return err == nil && v.n != 0, err
}

// Eval evaluates the expression for one request. The error is an *Error.
func (p *Program) Eval(x *Context) (Value, error) { return p.eval(x, nil) }

// eval evaluates the expression. If convert is not nil, it is applied to the result as
// part of the evaluation.
func (p *Program) eval(x *Context, convert func(*frame, Value) Value) (v Value, err error) {
	f, _ := p.frames.Get().(*frame)
	f.x, f.steps, f.bytesLeft, f.bytes = x, p.steps, p.bytes+x.bodyRoom(), p.bytes
	f.reserveAt = max(0, p.steps-stepsPerReservation)
	x.beginMetering()
	defer func() {
		x.endComputing((p.steps - f.steps) % stepsPerReservation)
		p.reset(f)
		v = x.endMetering(v)
		if e, ok := recovered[*Error](recover()); ok {
			v, err = null(), e
		}
	}()
	x.compute(0) // earlier evaluations may have added up
	result := p.run(f)
	if convert != nil {
		result = convert(f, result)
	}
	return result, nil
}

// reset clears the request's data before the frame is reused.
func (p *Program) reset(f *frame) {
	clear(f.locals)
	clear(f.stack[:cap(f.stack)])
	f.stack = f.stack[:0]
	if cap(f.stack) > 1024 {
		f.stack = nil
	}
	f.x, f.ret, f.caught = nil, Value{}, nil
	p.frames.Put(f)
}

// Problem is the reason why an expression is rejected, and its offset in the
// source.
type Problem struct {
	At      int
	Message string
}

// frame is the state of one evaluation: its request, its local variables and
// what is left of its limits.
type frame struct {
	x         *Context
	locals    []Value
	stack     []Value // arguments of the calls in progress
	steps     int     // remaining step budget
	reserveAt int     // more memory is reserved when steps falls below this value
	bytesLeft int     // remaining allocation budget
	bytes     int     // maximum body size; also the base allocation budget
	ret       Value   // value of the return statement
	caught    *Error  // error that a catch is handling
}

// try runs fn and returns the exception that it throws, if any. Exceeded limits and undecodable
// bodies cannot be caught, and end the evaluation.
func (f *frame) try(fn func()) *Error {
	depth := len(f.stack)
	failed := catchError(fn)
	if failed != nil && (failed.Kind == Limit || failed.Kind == Memory || failed.Kind == Undecodable) {
		panic(failed)
	}
	f.stack = f.stack[:depth]
	return failed
}

// step subtracts n steps from the budget.
func (f *frame) step(n int) {
	f.steps -= n
	if f.steps < f.reserveAt {
		f.reserveSteps()
	}
}

// reserveSteps panics if the evaluation has exceeded its step limit. Otherwise it charges the
// memory budget for the steps taken since the last call, and may wait for the CPU.
func (f *frame) reserveSteps() {
	if f.steps < 0 {
		panic(fail(Limit, "The expression takes too many steps."))
	}
	steps := f.reserveAt + stepsPerReservation - f.steps
	f.reserveAt = max(0, f.steps-stepsPerReservation)
	f.x.reserve(steps * stepBytes)
	f.x.compute(steps)
}

// chargeBytes subtracts n bytes from the budget. Call it before allocating them.
func (f *frame) chargeBytes(n int) {
	if n > f.bytesLeft {
		f.bytesLeft = 0
		panic(fail(Limit, fmt.Sprintf("The expression allocates more than %d bytes.", f.bytes+f.x.bodyRoom())))
	}
	f.bytesLeft -= n
	f.x.reserve(max(n, 0))
}

// newString charges a newly created string to the budget and returns it as a Value.
func (f *frame) newString(s string) Value {
	f.chargeBytes(len(s))
	return Text(s)
}

// Uint64 returns a random number.
func (f *frame) Uint64() uint64 {
	if f.x.perRequest().Draw != nil {
		return f.x.Draw()
	}
	return rand.Uint64()
}

// scanBytesPerStep is the number of scanned bytes that count as one evaluation step. It is chosen
// so that a step takes a few microseconds.
const scanBytesPerStep = 512

// chargeScan counts the cost of scanning the given values toward the step limit. The cost grows
// with their size.
func (f *frame) chargeScan(all ...Value) {
	for i := range all {
		switch v := &all[i]; v.k {
		case kString:
			f.step(len(v.s) / scanBytesPerStep)
		case kBytes:
			f.step(len(v.bytes()) / scanBytesPerStep)
		case kURL:
			if u, ok := v.o.(*url.URL); ok {
				f.step(len(u.RawQuery) / (scanBytesPerStep / 8)) // the query is parsed on each access
			}
		}
	}
}
