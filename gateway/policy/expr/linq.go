package expr

import (
	"slices"
)

// sequenceMembers returns the LINQ methods, which are available on every enumerable type.
func sequenceMembers() []member {
	return []member{
		{"Where(Func<E,int,bool> predicate) IEnumerable<E>", func(f *frame, a []Value) Value { return seqOf(filterItems(f, a[0], a[1])) }},
		{"Select(Func<E,int,R> selector) IEnumerable<R>", func(f *frame, a []Value) Value { return seqOf(mapItems(f, items(f, a[0]), a[1])) }},
		{"SelectMany(Func<E,IEnumerable<R>> selector) IEnumerable<R>", func(f *frame, a []Value) Value {
			var out []Value
			for _, inner := range mapItems(f, items(f, a[0]), a[1]) {
				out = append(out, items(f, inner)...)
			}
			return seqOf(out)
		}},
		{"Any() bool", func(f *frame, a []Value) Value { return boolean(len(items(f, a[0])) > 0) }},
		{"Any(Func<E,bool> predicate) bool", func(f *frame, a []Value) Value { return boolean(findFirst(f, items(f, a[0]), a[1], true) >= 0) }},
		{"All(Func<E,bool> predicate) bool", func(f *frame, a []Value) Value { return boolean(findFirst(f, items(f, a[0]), a[1], false) < 0) }},
		{"Count(Func<E,bool> predicate = null) int", func(f *frame, a []Value) Value { return integer(len(filterItems(f, a[0], a[1]))) }},
		{"First(Func<E,bool> predicate = null) E", edgeOf(0, true)},
		{"FirstOrDefault(Func<E,bool> predicate = null) E", edgeOf(0, false)},
		{"Last(Func<E,bool> predicate = null) E", edgeOf(-1, true)},
		{"LastOrDefault(Func<E,bool> predicate = null) E", edgeOf(-1, false)},
		{"Single(Func<E,bool> predicate = null) E", single(true)},
		{"SingleOrDefault(Func<E,bool> predicate = null) E", single(false)},
		{"ElementAt(int index) E", func(f *frame, a []Value) Value {
			all, i := items(f, a[0]), a[1].int()
			if i < 0 || i >= len(all) {
				panic(indexError("index"))
			}
			return all[i]
		}},
		{"ElementAtOrDefault(int index) E", elementOrDefault},
		{"Append(E element) IEnumerable<E>", func(f *frame, a []Value) Value { return seqOf(slices.Concat(items(f, a[0]), a[1:2])) }},
		{"Contains(V value) bool", func(f *frame, a []Value) Value { return boolean(slices.ContainsFunc(items(f, a[0]), a[1].same)) }},
		{"Contains(string value, StringComparer comparer) bool", func(f *frame, a []Value) Value {
			return boolean(slices.ContainsFunc(items(f, a[0]), func(v Value) bool { return equalText(v, a[1], a[2]) }))
		}},
		{"Cast<T>() IEnumerable<T>", func(f *frame, a []Value) Value {
			all := items(f, a[0])
			for _, v := range all {
				unbox(v, a[1].typ())
			}
			return seqOf(all)
		}},
		{"OfType<T>() IEnumerable<T>", func(f *frame, a []Value) Value {
			return seqOf(slices.DeleteFunc(slices.Clone(items(f, a[0])), func(v Value) bool { return !v.fits(a[1].typ()) }))
		}},
		{"Concat(IEnumerable<E> second) IEnumerable<E>", func(f *frame, a []Value) Value { return seqOf(slices.Concat(items(f, a[0]), items(f, a[1]))) }},
		{"Union(IEnumerable<E> second) IEnumerable<E>", func(f *frame, a []Value) Value {
			return seqOf(distinct(slices.Concat(items(f, a[0]), items(f, a[1]))).keys)
		}},
		{"Except(IEnumerable<E> second) IEnumerable<E>", intersectOrExcept(false)},
		{"Intersect(IEnumerable<E> second) IEnumerable<E>", intersectOrExcept(true)},
		{"Distinct() IEnumerable<E>", func(f *frame, a []Value) Value { return seqOf(distinct(items(f, a[0])).keys) }},
		{"SequenceEqual(IEnumerable<E> second) bool", func(f *frame, a []Value) Value {
			return boolean(slices.EqualFunc(items(f, a[0]), items(f, a[1]), Value.same))
		}},
		{"ToList() List<E>", func(f *frame, a []Value) Value { return object(kList, &list{slices.Clone(items(f, a[0]))}) }},
		{"ToArray() E[]", func(f *frame, a []Value) Value {
			all := slices.Clone(items(f, a[0]))
			if len(all) == 0 || slices.ContainsFunc(all, func(v Value) bool { return v.k != all[0].k }) {
				return object(kObjects, &list{all})
			}
			return arrayOf(Type(all[0].k), all)
		}},
		{"AsEnumerable() IEnumerable<E>", func(f *frame, a []Value) Value { return seqOf(slices.Clone(items(f, a[0]))) }},
		{"Skip(int count) IEnumerable<E>", func(f *frame, a []Value) Value {
			all := items(f, a[0])
			return seqOf(slices.Clone(all[min(max(a[1].int(), 0), len(all)):]))
		}},
		{"Take(int count) IEnumerable<E>", func(f *frame, a []Value) Value {
			all := items(f, a[0])
			return seqOf(slices.Clone(all[:min(max(a[1].int(), 0), len(all))]))
		}},
		{"SkipWhile(Func<E,bool> predicate) IEnumerable<E>", func(f *frame, a []Value) Value {
			all := items(f, a[0])
			return seqOf(slices.Clone(all[countWhile(f, all, a[1]):]))
		}},
		{"TakeWhile(Func<E,bool> predicate) IEnumerable<E>", func(f *frame, a []Value) Value {
			all := items(f, a[0])
			return seqOf(slices.Clone(all[:countWhile(f, all, a[1])]))
		}},
		{"Reverse() IEnumerable<E>", func(f *frame, a []Value) Value {
			all := slices.Clone(items(f, a[0]))
			slices.Reverse(all)
			return seqOf(all)
		}},
		{"OrderBy(Func<E,R> keySelector) IEnumerable<E>", orderBy(1)},
		{"OrderByDescending(Func<E,R> keySelector) IEnumerable<E>", orderBy(-1)},
		{"Max(Func<E,R> selector = null) R", extreme(1)},
		{"Min(Func<E,R> selector = null) R", extreme(-1)},
		{"Sum(Func<E,R> selector = null) R", func(f *frame, a []Value) Value { return sum(mapItems(f, items(f, a[0]), a[1])) }},
		{"Average(Func<E,R> selector = null) double", func(f *frame, a []Value) Value {
			all := mapItems(f, requireNonEmpty(items(f, a[0])), a[1])
			total := 0.0
			for _, v := range all {
				total += v.double()
			}
			return double(total / float64(len(all)))
		}},
		{"ToDictionary(Func<E,R> keySelector, Func<E,S> elementSelector = null) Dictionary<R,S>", func(f *frame, a []Value) Value {
			all, d := items(f, a[0]), &dict{}
			vals := mapItems(f, all, a[2])
			for i, key := range mapItems(f, all, a[1]) {
				d.add(key, vals[i])
			}
			return object(kDict, d)
		}},
	}
}

func enumerableMembers() []member {
	counted := func(f *frame, n int64) int {
		if n < 0 {
			panic(rangeError("Specified argument was out of the range of valid values.", "count"))
		}
		f.step(int(n))
		return int(n)
	}
	return []member{
		{"static Range(int start, int count) IEnumerable<int>", func(f *frame, a []Value) Value {
			out := make([]Value, counted(f, a[1].n))
			for i := range out {
				out[i] = integer(a[0].int() + i)
			}
			return seqOf(out)
		}},
		{"static Repeat<T>(T element, int count) IEnumerable<T>", func(f *frame, a []Value) Value {
			return seqOf(slices.Repeat(a[1:2], counted(f, a[2].n)))
		}},
		{"static Empty<T>() IEnumerable<T>", func(*frame, []Value) Value { return seqOf(nil) }},
	}
}

// mapItems applies the lambda fn to each element. A null fn is the identity.
func mapItems(f *frame, all []Value, fn Value) []Value {
	out := make([]Value, len(all))
	for i, it := range all {
		out[i] = f.apply(fn, it, i)
	}
	return out
}

// filterItems returns the elements of v that satisfy test, or all of them if test is null.
func filterItems(f *frame, v, test Value) []Value {
	all := items(f, v)
	if test.k == kNull {
		return all
	}
	var out []Value
	for i, it := range all {
		if f.apply(test, it, i).bool() {
			out = append(out, it)
		}
	}
	return out
}

// findFirst returns the index of the first element for which the result of test equals pass. It
// returns -1 if there is none.
func findFirst(f *frame, all []Value, test Value, pass bool) int {
	return slices.IndexFunc(all, func(it Value) bool { return f.apply(test, it, 0).bool() == pass })
}

// countWhile returns the number of elements before the first that fails a
// test.
func countWhile(f *frame, all []Value, test Value) int {
	if at := findFirst(f, all, test, false); at >= 0 {
		return at
	}
	return len(all)
}

// nth returns all[i], where a negative i counts from the end. If there is no such element, it
// throws if must is true, and returns null otherwise. test only selects the exception's message.
func nth(all []Value, i int, test Value, must bool) Value {
	if i < 0 {
		i += len(all)
	}
	switch {
	case i >= 0 && i < len(all):
		return all[i]
	case !must:
		return null()
	case test.k != kNull:
		panic(fail(Invalid, "Sequence contains no matching element"))
	}
	panic(fail(Invalid, "Sequence contains no elements"))
}

func edgeOf(i int, must bool) function {
	return func(f *frame, a []Value) Value { return nth(filterItems(f, a[0], a[1]), i, a[1], must) }
}

func elementOrDefault(f *frame, a []Value) Value {
	if all, i := items(f, a[0]), a[1].int(); i >= 0 && i < len(all) {
		return all[i]
	}
	return null()
}

func single(must bool) function {
	return func(f *frame, a []Value) Value {
		all := filterItems(f, a[0], a[1])
		switch {
		case len(all) > 1 && a[1].k != kNull:
			panic(fail(Invalid, "Sequence contains more than one matching element"))
		case len(all) > 1:
			panic(fail(Invalid, "Sequence contains more than one element"))
		}
		return nth(all, 0, a[1], must)
	}
}

// requireNonEmpty returns its argument, and throws if it is empty.
func requireNonEmpty(all []Value) []Value {
	nth(all, 0, null(), true)
	return all
}

// distinct returns the distinct elements as the keys of a dict.
func distinct(all []Value) *dict {
	d := &dict{}
	for _, v := range all {
		if !d.has(v) {
			d.set(v, null())
		}
	}
	return d
}

// intersectOrExcept implements Intersect if in is true, and Except otherwise.
func intersectOrExcept(in bool) function {
	return func(f *frame, a []Value) Value {
		second := distinct(items(f, a[1]))
		return seqOf(slices.DeleteFunc(distinct(items(f, a[0])).keys, func(v Value) bool { return second.has(v) != in }))
	}
}

// compareValues orders two values of one kind, as Comparer.Default does.
func compareValues(a, b Value) int {
	switch {
	case a.k == kNull || b.k == kNull:
		return nullOrder(a, b)
	case a.k == kString && b.k == kString:
		return compareText(a, b, Value{})
	case a.k == kJValue && b.k == kJValue:
		return compareValues(a.token().val, b.token().val)
	}
	return order(a, b)
}

// orderBy implements a stable sort by key. direction is 1 for ascending and -1 for descending.
func orderBy(direction int) function {
	return func(f *frame, a []Value) Value {
		all := items(f, a[0])
		pairs := make([]pair, len(all))
		for i, key := range mapItems(f, all, a[1]) {
			pairs[i] = pair{key, all[i]}
		}
		slices.SortStableFunc(pairs, func(x, y pair) int { return compareValues(x.key, y.key) * direction })
		out := make([]Value, len(all))
		for i, p := range pairs {
			out[i] = p.val
		}
		return seqOf(out)
	}
}

func sum(all []Value) Value {
	total := null()
	for _, v := range all {
		switch {
		case total.k == kNull:
			total = v
		case v.k == kDouble:
			total = double(total.double() + v.double())
		default:
			total = wrapped(total.k, total.n+v.n)
		}
	}
	return total
}

func extreme(direction int) function {
	return func(f *frame, a []Value) Value {
		return slices.MaxFunc(mapItems(f, requireNonEmpty(items(f, a[0])), a[1]), func(x, y Value) int { return compareValues(x, y) * direction })
	}
}
