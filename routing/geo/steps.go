package geo

import (
	"iter"
	"sort"
)

// step is one address range in a sorted list. Its value applies to all addresses from start until
// the next range begins.
type step struct {
	start key
	value uint32
}

// stepIterator returns the next batch of address ranges, or an empty batch at the end. A batch is
// valid until the next call. The ranges are sorted, and neighbours have different values. Batching
// avoids a function call for each of millions of ranges.
type stepIterator func() []step

// each yields the remaining address ranges one by one.
func (next stepIterator) each() iter.Seq[step] {
	return func(yield func(step) bool) {
		for batch := next(); len(batch) > 0; batch = next() {
			for _, s := range batch {
				if !yield(s) {
					return
				}
			}
		}
	}
}

// steps is an immutable map from IPv4 or IPv6 addresses to values. It is stored as sorted address
// ranges, in which neighbours have different values. Addresses before the first range have the
// value 0, which means no data. Use stepWriter to build one.
type steps struct{ chunks []chunk }

// empty reports whether no address has any data.
func (s steps) empty() bool { return len(s.chunks) == 0 }

// all returns an iterator over all address ranges.
func (s steps) all() stepIterator {
	var buffer [chunkSteps]step
	rest := s.chunks
	return func() []step {
		if len(rest) == 0 {
			return nil
		}
		batch := rest[0].unpack(&buffer)
		rest = rest[1:]
		return batch
	}
}

// search returns the value at address k. It also returns the position of the next address range, as
// an index into s.chunks and an index within that chunk. The second index may be one past the end
// of the chunk.
func (s steps) search(k key) (value uint32, chunk, step int) {
	chunk = sort.Search(len(s.chunks), func(i int) bool { return k.less(s.chunks[i].first) }) - 1
	if chunk < 0 {
		return 0, 0, 0
	}
	c := &s.chunks[chunk]
	step = sort.Search(int(c.count), func(i int) bool { return k.less(c.at(i).start) })
	return c.at(step - 1).value, chunk, step
}

// find returns the value at address k.
func (s steps) find(k key) uint32 {
	value, _, _ := s.search(k)
	return value
}

// within splits the addresses from first to last into ranges of equal value, and calls visit for
// each. Ranges with value 0 are included.
func (s steps) within(first, last key, visit func(run)) {
	value, chunk, i := s.search(first)
	for ; chunk < len(s.chunks); chunk, i = chunk+1, 0 {
		for c := &s.chunks[chunk]; i < int(c.count); i++ {
			next := c.at(i)
			if last.less(next.start) {
				visit(run{first, last, value})
				return
			}
			visit(run{first, next.start.previous(), value})
			first, value = next.start, next.value
		}
	}
	visit(run{first, last, value})
}

// run is an inclusive range of addresses that have the same value.
type run struct {
	first, last key
	value       uint32
}

// stepWriter builds a map from addresses to values, one address range at a time. The zero value is
// ready to use.
type stepWriter struct {
	out steps
	// held is the most recently pushed range. It is not written yet, because the next push may
	// replace it.
	held step
	// value is the value of the last range that was written to pending.
	value   uint32
	pending [chunkSteps]step
	// n is the number of elements of pending that are in use.
	n int
}

// push begins a new address range at start. Ranges must be added in ascending order. If two have
// the same start, the second replaces the first.
func (w *stepWriter) push(start key, value uint32) {
	if start != w.held.start {
		w.flush()
		w.held.start = start
	}
	w.held.value = value
}

func (w *stepWriter) flush() {
	if w.held.value == w.value {
		return
	}
	w.pending[w.n], w.value = w.held, w.held.value
	if w.n++; w.n == chunkSteps {
		w.out.chunks, w.n = append(w.out.chunks, pack(w.pending[:])), 0
	}
}

// close returns the finished map. The writer must not be used afterwards.
func (w *stepWriter) close() steps {
	w.flush()
	if w.n > 0 {
		w.out.chunks = append(w.out.chunks, pack(w.pending[:w.n]))
	}
	return w.out
}

// stepsOf reads all address ranges from an iterator and stores them in compressed form.
func stepsOf(next stepIterator) steps {
	var out steps
	var pending [chunkSteps]step
	n := 0
	for batch := next(); len(batch) > 0; batch = next() {
		for len(batch) > 0 {
			copied := copy(pending[n:], batch)
			if batch, n = batch[copied:], n+copied; n == chunkSteps {
				out.chunks, n = append(out.chunks, pack(pending[:])), 0
			}
		}
	}
	if n > 0 {
		out.chunks = append(out.chunks, pack(pending[:n]))
	}
	return out
}
