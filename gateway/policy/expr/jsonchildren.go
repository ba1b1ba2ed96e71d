package expr

import "slices"

// childList holds the children of a JSON object, array or property. To save memory, a child's Token
// is created only when the child is first used.
type childList struct {
	doc       *document // the parsed JSON that the token came from; nil if it was constructed in code
	container int32     // position of the token in doc
	pending   bool      // slots has not been filled from doc yet
	slots     []int32   // one entry per child; n >= 0 refers to doc.tape[n], and n < 0 to tokens[^n]
	tokens    []*Token
}

// slots returns the references to t's children, indexing the parsed document on first use.
func (t *Token) slots() []int32 {
	l := t.list
	if l == nil {
		return nil
	}
	if l.pending {
		l.slots, l.pending = l.doc.index(l.container, nil), false
	}
	return l.slots
}

// count returns the number of children.
func (t *Token) count() int { return len(t.slots()) }

// child returns the i-th child, or nil if there is none.
func (t *Token) child(i int) *Token {
	if i < 0 || i >= t.count() {
		return nil
	}
	l := t.list
	switch at := l.slots[i]; {
	case at < 0:
	case t.k == kJObject:
		l.slots[i] = t.adopt(l.doc.property(at))
	default:
		l.slots[i] = t.adopt(l.doc.token(at))
	}
	return l.tokens[^l.slots[i]]
}

// element converts array element i to the given type, like JToken.Value<T>(). To save memory, it
// does not keep a Token for a scalar element.
func (t *Token) element(i int, to Type) Value {
	if at := t.slots()[i]; at >= 0 && !to.json() && to != Any && t.list.doc.kindAt(at) == kJValue {
		v := t.list.doc.scalar(at)
		t.list.doc.context.reserve(len(v.s))
		return valueAs(newValue(v), to)
	}
	return valueAs(t.child(i), to)
}

// children returns all children in a new slice.
func (t *Token) children() []*Token {
	out := make([]*Token, t.count())
	for i := range out {
		out[i] = t.child(i)
	}
	return out
}

// adopt makes t the parent of a token and returns the reference to store in t.list.slots.
func (t *Token) adopt(it *Token) int32 {
	it.parent = t
	t.list.tokens = append(t.list.tokens, it)
	return ^int32(len(t.list.tokens) - 1)
}

// position returns the index of t among its siblings.
func (t *Token) position() int {
	l := t.parent.list
	return slices.Index(l.slots, ^int32(slices.Index(l.tokens, t)))
}

// property returns the named property of an object, or nil.
func (t *Token) property(name string) *Token {
	if t.k != kJObject {
		return nil
	}
	for i, at := range t.slots() {
		if at < 0 && t.list.tokens[^at].name == name || at >= 0 && t.list.doc.hasName(at, name) {
			return t.child(i)
		}
	}
	return nil
}

// propertyName returns the name of the i-th property of an object.
func (t *Token) propertyName(i int) string {
	if at := t.slots()[i]; at >= 0 {
		return t.list.doc.name(at)
	}
	return t.child(i).name
}

// insert adds a child to t. tail is the position counted from the end, so 0 appends. The child is
// copied if it already has a parent, or if inserting it would create a cycle.
func (t *Token) insert(tail int, it *Token) {
	above := false
	for up := t; up != nil; up = up.parent {
		above = above || up == it
	}
	if above || it.parent != nil {
		it = it.clone()
	}
	if t.list == nil {
		t.list = &childList{}
	}
	slots := t.slots()
	t.list.slots = slices.Insert(slots, len(slots)-tail, t.adopt(it))
}

func (t *Token) append(it *Token) { t.insert(0, it) }

// remove removes t from its parent.
func (t *Token) remove() {
	l, i := t.parent.list, t.position()
	l.tokens[^l.slots[i]] = nil
	l.slots = slices.Delete(l.slots, i, i+1)
	t.parent = nil
}

// clear removes all children.
func (t *Token) clear() {
	if t.list == nil {
		return
	}
	for _, it := range t.list.tokens {
		if it != nil {
			it.parent = nil
		}
	}
	t.list = nil
}

// clone returns a deep copy, which shares the immutable document with t.
func (t *Token) clone() *Token {
	c := &Token{k: t.k, name: t.name, val: t.val}
	if l := t.list; l != nil {
		c.list = &childList{doc: l.doc, container: l.container, pending: l.pending, slots: slices.Clone(l.slots)}
		for i, at := range l.slots {
			if at < 0 {
				c.list.slots[i] = c.adopt(l.tokens[^at].clone())
			}
		}
	}
	return c
}

// size returns the number of tokens in the tree rooted at t. It also counts parsed values for which
// no Token has been allocated yet.
func (t *Token) size() int {
	l := t.list
	switch {
	case l == nil:
		return 1
	case l.pending:
		return l.doc.size(l.container)
	}
	n := 1
	for _, at := range l.slots {
		switch {
		case at < 0:
			n += l.tokens[^at].size()
		case t.k == kJObject:
			n += 1 + l.doc.size(at+1)
		default:
			n += l.doc.size(at)
		}
	}
	return n
}
