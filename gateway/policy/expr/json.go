package expr

import (
	"fmt"
	"strconv"
	"strings"
)

// Token is a JToken: an object, an array, a value or a property. Properties of
// an object keep their order.
type Token struct {
	k      kind       // kJObject, kJArray, kJValue or kJProperty
	list   *childList // nil if there are no children
	name   string     // set for a JProperty
	val    Value      // scalar held by a JValue
	parent *Token
}

func newValue(v Value) *Token { return &Token{k: kJValue, val: v} }

func newProperty(name string, v *Token) *Token {
	p := &Token{k: kJProperty, name: name}
	p.append(v)
	return p
}

func tokenValue(t *Token) Value {
	if t == nil {
		return null()
	}
	return object(t.k, t)
}

// token returns the JSON token in v, or nil if v is not one.
func (v Value) token() *Token {
	t, _ := v.o.(*Token)
	return t
}

// plainValue unwraps a JValue and returns other values unchanged.
func plainValue(v Value) Value {
	if v.k == kJValue {
		return v.token().val
	}
	return v
}

// token converts v to JSON, like JToken.FromObject. Each created token counts toward the
// evaluation's step limit. A nesting limit guards against cyclic values.
func (f *frame) token(v Value) *Token { return f.tokenBelow(v, 0) }

func (f *frame) tokenBelow(v Value, depth int) *Token {
	if depth > maxJSONDepth {
		panic(fail(Limit, "The value is nested too deep to be written as JSON."))
	}
	f.step(1)
	switch v.k {
	case kJObject, kJArray, kJValue, kJProperty:
		t := v.token()
		// Inserting a token that already has a parent copies it, so charge for the copy.
		if t.parent != nil {
			f.chargeTokens(t)
		}
		return t
	case kDict, kRecord, kHeaders, kMatched:
		obj := &Token{k: kJObject}
		pairs := contextPairs(v)
		if d, ok := v.o.(*dict); ok {
			pairs = d.pairs()
		}
		for _, it := range pairs {
			p := it.o.(*pair)
			obj.append(newProperty(p.key.String(), f.tokenBelow(p.val, depth+1)))
		}
		return obj
	}
	if !isCollection(v) {
		return scalarToken(v)
	}
	arr := &Token{k: kJArray}
	for _, it := range items(f, v) {
		arr.append(f.tokenBelow(it, depth+1))
	}
	return arr
}

// isCollection reports whether v is serialized as a JSON array.
func isCollection(v Value) bool {
	switch v.k {
	case kList, kSeq, kSet, kMatches, kObjects, kStrings, kInts, kChars:
		return true
	}
	return false
}

// scalarToken wraps v in a JValue. Types that JValue does not support are converted to strings.
func scalarToken(v Value) *Token {
	switch v.k {
	case kInt, kByte, kLong:
		return newValue(long(v.n))
	case kNull, kString, kBool, kDouble, kDateTime, kDateTimeOffset, kTimeSpan, kBytes, kGUID:
		return newValue(v)
	}
	return newValue(Text(v.String()))
}

// get returns the value of a property of an object; nil if there is none.
func (t *Token) get(name string) *Token {
	if p := t.property(name); p != nil {
		return p.child(0)
	}
	return nil
}

// set sets a property of an object.
func (t *Token) set(name string, v *Token) {
	if p := t.property(name); p != nil {
		p.clear()
		p.append(v)
		return
	}
	t.append(newProperty(name, v))
}

// path returns the path of t, in the form that SelectToken accepts.
func (t *Token) path() string {
	up := t.parent
	switch {
	case up == nil:
		return ""
	case up.k == kJProperty:
		return up.path()
	case up.k == kJArray:
		return up.path() + "[" + strconv.Itoa(t.position()) + "]"
	case strings.ContainsAny(t.name, " .'/\"[]()\t\n\r\f\b\\"):
		return up.path() + "['" + strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(t.name) + "']"
	}
	return strings.TrimPrefix(up.path()+"."+t.name, ".")
}

// chargeTokens charges one step for each token in t. Call it before copying or traversing t.
func (f *frame) chargeTokens(t *Token) { f.step(t.size()) }

// checkInsert enforces the step and nesting limits before v is added to t.
func (f *frame) checkInsert(t, v *Token) {
	f.step(1 + t.count()/16)
	f.chargeTokens(v)
	depth := 0
	for up := t; up != nil; up = up.parent {
		depth++
	}
	if depth > 4*maxJSONDepth {
		panic(fail(Limit, "The JSON is nested too deep."))
	}
}

// add inserts v into the JSON array or object t. If v is a collection, its elements are inserted
// instead. tail is the position counted from the end, so 0 appends.
func (f *frame) add(t *Token, tail int, v Value) {
	if isCollection(v) {
		for _, it := range items(f, v) {
			f.add(t, tail, it)
		}
		return
	}
	it := f.token(v)
	switch {
	case t.k == kJArray && it.k != kJProperty:
		f.checkInsert(t, it)
		t.insert(tail, it)
	case t.k == kJObject && it.k == kJProperty:
		if t.property(it.name) != nil {
			panic(fail(Argument, "Can not add property "+it.name+" to Newtonsoft.Json.Linq.JObject. Property with the same name already exists on object."))
		}
		f.checkInsert(t, it)
		t.insert(tail, it)
	case t.k == kJObject && it.k == kJObject:
		for _, p := range tokenItems(f, it) {
			f.add(t, tail, p)
		}
	default:
		panic(fail(Argument, "Can not add "+fullName(it.k)+" to "+fullName(t.k)+"."))
	}
}

// replace replaces t by another token.
func (f *frame) replace(t, with *Token) {
	up := parentOf(t)
	f.checkInsert(up, with)
	up.insert(up.count()-t.position(), with)
	t.remove()
}

func parentOf(t *Token) *Token {
	if t.parent == nil {
		panic(fail(Invalid, "The parent is missing."))
	}
	return t.parent
}

// typeNumber is the JTokenType of t.
func (t *Token) typeNumber() int {
	switch t.k {
	case kJObject:
		return 1
	case kJArray:
		return 2
	case kJProperty:
		return 4
	}
	n, ok := map[kind]int{
		kLong: 6, kDouble: 7, kBool: 9, kNull: 10, kDateTime: 12, kDateTimeOffset: 12, kBytes: 14, kGUID: 15, kURI: 16, kTimeSpan: 17,
	}[t.val.k]
	if !ok {
		return 8
	}
	return n
}

func (t *Token) typeName() string {
	return enumText(Value{k: kJTokenType, n: int64(t.typeNumber())})
}

// as converts t to the given type, like an explicit cast in C#.
func (t *Token) as(to Type) Value {
	if t == nil && to.isValueType() {
		panic(nullArgument("value"))
	}
	if t == nil {
		return null()
	}
	if t.k == kJProperty {
		return t.child(0).as(to)
	}
	if t.k != kJValue || t.val.k == kNull && to.isValueType() {
		panic(fail(Argument, fmt.Sprintf("Can not convert %s to %s.", t.typeName(), strings.TrimPrefix(fullName(to.kind()), "System."))))
	}
	if t.val.k == kNull {
		return null()
	}
	return convert(t.val, to.kind())
}

// valueAs implements Value<T>(). It converts null to default(T).
func valueAs(t *Token, to Type) Value {
	switch {
	case t == nil || t.k == kJValue && t.val.k == kNull && !to.json():
		return zero(to)
	case to.json() || to == Any:
		return unbox(tokenValue(t), to)
	case t.k == kJProperty:
		return valueAs(t.child(0), to)
	case t.k != kJValue:
		panic(fail(Cast, "Cannot cast "+fullName(t.k)+" to "+fullName(kJToken)+"."))
	}
	return convert(t.val, to.kind())
}

// objectAs implements ToObject<T>(). Unlike valueAs, it supports arrays, lists and dictionaries.
func objectAs(f *frame, t *Token, to Type) Value {
	switch {
	case t.k == kJObject && to.is(kDict):
		f.x.reserve(t.count() * 3 * valueBytes)
		d := &dict{}
		for _, p := range t.children() {
			d.set(Text(p.name), objectAs(f, p.child(0), to.elem()))
		}
		return object(kDict, d)
	case t.k != kJArray || to.json() || to == Any:
		return valueAs(t, to)
	}
	f.x.reserve(t.count() * valueBytes)
	out := make([]Value, t.count())
	for i := range out {
		out[i] = t.element(i, to.elem())
	}
	if to.is(kList) || to.is(kSeq) {
		return object(to.kind(), &list{out})
	}
	return arrayOf(to.elem(), out)
}

// tokenAt indexes JSON by the name of a property or the position of an element.
func tokenAt(_ *frame, x, i Value) Value {
	t := x.token()
	switch {
	case t.k == kJObject && (i.k == kString || i.k == kNull):
		return tokenValue(t.get(i.s))
	case t.k == kJArray && i.k == kInt:
		if i.n < 0 || i.n >= int64(t.count()) {
			panic(indexError("index"))
		}
		return tokenValue(t.child(i.int()))
	case t.k == kJObject:
		panic(fail(Argument, "Accessed JObject values with invalid key value: "+i.String()+". Object property name expected."))
	case t.k == kJArray:
		panic(fail(Argument, "Accessed JArray values with invalid key value: "+strconv.Quote(i.String())+". Int32 array index expected."))
	}
	panic(fail(Invalid, "Cannot access child value on "+fullName(t.k)+"."))
}

func setToken(f *frame, x, i, v Value) {
	t, with := x.token(), f.token(v)
	if t.k == kJObject && i.k == kString {
		f.checkInsert(t, with)
		t.set(i.s, with)
		return
	}
	f.replace(tokenAt(f, x, i).token(), with)
}

// tokenItems returns the children of a token. Creating them is expensive, so it first checks that
// their number is within the evaluation's step limit.
func tokenItems(f *frame, t *Token) []Value {
	if t.count() > f.steps {
		f.step(t.count())
	}
	return tokenValues(f, t.children())
}

func tokenValues(f *frame, tokens []*Token) []Value {
	f.x.reserve(len(tokens) * valueBytes)
	out := make([]Value, len(tokens))
	for i, it := range tokens {
		out[i] = tokenValue(it)
	}
	return out
}

// tokenMutator implements a void method that modifies a token.
func tokenMutator(change func(f *frame, t *Token, a []Value)) function {
	return func(f *frame, a []Value) Value {
		change(f, a[0].token(), a)
		return null()
	}
}

// tokenGetter implements a property that returns a related token.
func tokenGetter(find func(t *Token) *Token) function {
	return func(_ *frame, a []Value) Value { return tokenValue(find(a[0].token())) }
}

// sibling implements a property that returns the sibling at the given offset.
func sibling(by int) function {
	return tokenGetter(func(t *Token) *Token {
		if t.parent == nil {
			return nil
		}
		return t.parent.child(t.position() + by)
	})
}

func tokenMembers() []member {
	children := func(f *frame, a []Value) Value { return seqOf(tokenItems(f, a[0].token())) }
	return append(jsonFactories(kJToken), []member{
		{"Type JTokenType", func(_ *frame, a []Value) Value { return Value{k: kJTokenType, n: int64(a[0].token().typeNumber())} }},
		{"HasValues bool", func(_ *frame, a []Value) Value { return boolean(a[0].token().count() > 0) }},
		{"Count int", func(_ *frame, a []Value) Value { return integer(a[0].token().count()) }},
		{"Path string", func(_ *frame, a []Value) Value { return Text(a[0].token().path()) }},
		{"First JToken", tokenGetter(func(t *Token) *Token { return t.child(0) })},
		{"Last JToken", tokenGetter(func(t *Token) *Token { return t.child(t.count() - 1) })},
		{"Next JToken", sibling(1)},
		{"Previous JToken", sibling(-1)},
		{"Parent JToken", tokenGetter(func(t *Token) *Token { return t.parent })},
		{"Root JToken", tokenGetter(func(t *Token) *Token {
			for t.parent != nil {
				t = t.parent
			}
			return t
		})},
		{"Value object", func(_ *frame, a []Value) Value {
			if t := a[0].token(); t.k != kJProperty {
				return t.val
			}
			return tokenValue(a[0].token().child(0))
		}},
		{"Value<T>() T", func(_ *frame, a []Value) Value { return valueAs(a[0].token(), a[1].typ()) }},
		{"Value<T>(object key) T", func(f *frame, a []Value) Value { return valueAs(tokenAt(f, a[0], a[2]).token(), a[1].typ()) }},
		{"ToObject<T>() T", func(f *frame, a []Value) Value { return objectAs(f, a[0].token(), a[1].typ()) }},
		{"ToString(Formatting formatting) string", func(f *frame, a []Value) Value { return f.json(a[0].token(), a[1].bool()) }},
		{"ToString(string format) string", formatMethod},
		{"SelectToken(string path, bool errorWhenNoMatch = false) JToken", func(f *frame, a []Value) Value {
			found := walk(f, a[0].token(), readPath(a[1].s))
			switch {
			case len(found) > 0:
				return tokenValue(found[0])
			case a[2].bool():
				panic(fail(BadJSON, "Path returned no token: '"+a[1].s+"'."))
			}
			return null()
		}},
		{"SelectTokens(string path) IEnumerable<JToken>", func(f *frame, a []Value) Value {
			return seqOf(tokenValues(f, walk(f, a[0].token(), readPath(a[1].s))))
		}},
		{"Children() IEnumerable<JToken>", children},
		{"Values() IEnumerable<JToken>", children},
		{"DeepClone() JToken", func(f *frame, a []Value) Value {
			f.chargeTokens(a[0].token())
			return tokenValue(a[0].token().clone())
		}},
		{"Replace(JToken value) void", tokenMutator(func(f *frame, t *Token, a []Value) { f.replace(t, f.token(a[1])) })},
		{"AddAfterSelf(object content) void", tokenMutator(func(f *frame, t *Token, a []Value) {
			up := parentOf(t)
			f.add(up, up.count()-t.position()-1, a[1])
		})},
		{"AddBeforeSelf(object content) void", tokenMutator(func(f *frame, t *Token, a []Value) {
			up := parentOf(t)
			f.add(up, up.count()-t.position(), a[1])
		})},
		{"Remove() void", tokenMutator(func(f *frame, t *Token, _ []Value) {
			if t.parent != nil && t.parent.k == kJProperty {
				t = t.parent
			}
			if t.parent != nil {
				f.step(t.parent.count() / 16)
				t.remove()
			}
		})},
	}...)
}

// jsonFactories returns the static Parse and FromObject methods of a JSON type.
func jsonFactories(k kind) []member {
	return []member{
		{"static Parse(string! s|json) this", func(f *frame, a []Value) Value {
			f.chargeBytes(len(a[0].s))
			return tokenValue(parseAs(f.x, a[0].s, k))
		}},
		{"static FromObject(object o) this", func(f *frame, a []Value) Value { return unbox(tokenValue(f.token(a[0])), Type(k)) }},
	}
}

func containerConstructor(k kind) member {
	return member{"new(params object[] content)", func(f *frame, a []Value) Value {
		t := &Token{k: k}
		for _, v := range items(f, a[0]) {
			f.add(t, 0, v)
		}
		return tokenValue(t)
	}}
}

func jobjectMembers() []member {
	get := func(_ *frame, a []Value) Value { return tokenValue(a[0].token().get(a[1].s)) }
	return append(jsonFactories(kJObject), []member{
		containerConstructor(kJObject),
		{"Add(string propertyName, JToken value) void", tokenMutator(func(f *frame, t *Token, a []Value) {
			f.add(t, 0, tokenValue(newProperty(a[1].s, f.token(a[2]))))
		})},
		{"Add(object content) void", tokenMutator(func(f *frame, t *Token, a []Value) { f.add(t, 0, a[1]) })},
		{"Remove(string propertyName) bool", func(f *frame, a []Value) Value {
			t := a[0].token()
			f.step(t.count() / 16)
			p := t.property(a[1].s)
			if p != nil {
				p.remove()
			}
			return boolean(p != nil)
		}},
		{"ContainsKey(string propertyName) bool", func(_ *frame, a []Value) Value { return boolean(a[0].token().property(a[1].s) != nil) }},
		{"Property(string name) JProperty", func(_ *frame, a []Value) Value { return tokenValue(a[0].token().property(a[1].s)) }},
		{"Properties() IEnumerable<JProperty>", func(f *frame, a []Value) Value { return seqOf(tokenItems(f, a[0].token())) }},
		{"GetValue(string propertyName) JToken", get},
		{"GetValue(string propertyName, StringComparison comparison) JToken", func(f *frame, a []Value) Value {
			t := a[0].token()
			if exact := get(f, a); exact.k != kNull {
				return exact
			}
			for i := range t.count() {
				if equalText(Text(t.propertyName(i)), a[1], a[2]) {
					return tokenValue(t.child(i).child(0))
				}
			}
			return null()
		}},
		{"TryGetValue(string propertyName, out JToken value) bool", func(f *frame, a []Value) Value {
			v := get(f, a)
			f.locals[a[2].n] = v
			return boolean(v.k != kNull)
		}},
		{"Merge(object content) void", tokenMutator(func(f *frame, t *Token, a []Value) {
			if from := a[1].token(); from != nil && from.k == kJObject {
				f.chargeTokens(from)
				for _, p := range from.children() {
					t.set(p.name, p.child(0).clone())
				}
			}
		})},
	}...)
}

func jarrayMembers() []member {
	return append(jsonFactories(kJArray), []member{
		containerConstructor(kJArray),
		{"Add(object item) void", tokenMutator(func(f *frame, t *Token, a []Value) { f.add(t, 0, a[1]) })},
		{"RemoveAt(int index) void", tokenMutator(func(f *frame, t *Token, a []Value) {
			f.step(t.count() / 16)
			tokenAt(f, a[0], a[1]).token().remove()
		})},
		{"Insert(int index, JToken item) void", tokenMutator(func(f *frame, t *Token, a []Value) {
			if a[1].n < 0 || a[1].n > int64(t.count()) {
				panic(rangeError("Index must be within the bounds of the List.", "index"))
			}
			f.add(t, t.count()-a[1].int(), a[2])
		})},
		{"Clear() void", tokenMutator(func(_ *frame, t *Token, _ []Value) { t.clear() })},
	}...)
}

func jvalueMembers() []member {
	return []member{{"new(object value)", func(_ *frame, a []Value) Value { return tokenValue(scalarToken(plainValue(a[0]))) }}}
}

func jpropertyMembers() []member {
	return []member{
		{"new(string name, object content)", func(f *frame, a []Value) Value {
			v := f.token(a[1])
			f.chargeTokens(v)
			return tokenValue(newProperty(a[0].s, v))
		}},
		{"Name string", func(_ *frame, a []Value) Value { return Text(a[0].token().name) }},
		{"Value JToken", tokenGetter(func(t *Token) *Token { return t.child(0) })},
	}
}

func jsonMembers() []member {
	return []member{
		{"static SerializeObject(object value, Formatting formatting = 0) string", func(f *frame, a []Value) Value { return f.json(f.token(a[0]), a[1].bool()) }},
		{"static DeserializeObject<T>(string value) T", func(f *frame, a []Value) Value {
			f.chargeBytes(len(a[1].s))
			return objectAs(f, parseJSON(f.x, a[1].s), a[0].typ())
		}},
	}
}
