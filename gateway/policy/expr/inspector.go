package expr

import (
	"strings"
	"sync"
)

// Inspector lets a template examine values whose types are known only at run time. Its methods
// panic with an *Error if they fail or exceed an evaluation limit. Render recovers the panic.
type Inspector struct{ f *frame }

// Render runs a template under the same limits as an expression, and returns its output. The output
// is charged to x.Memory, as in Program.Body.
func Render(x *Context, template func(Inspector) string) ([]byte, error) {
	p := Program{
		run:   func(f *frame) Value { return Text(template(Inspector{f})) },
		steps: maxSteps, bytes: maxBytes, frames: &sync.Pool{New: func() any { return &frame{} }},
	}
	return p.Body(x)
}

// Context returns the context object.
func (in Inspector) Context() Value { return object(kContext, in.f.x) }

// Allocate counts n bytes of text created by the template toward the allocation limit and the
// memory budget.
func (in Inspector) Allocate(n int) { in.f.chargeBytes(n) }

// Retain charges n bytes of template input to the request's memory budget. They do not count toward
// the allocation limit.
func (in Inspector) Retain(n int) { in.f.x.reserve(n) }

// Body returns the body of a message without consuming it.
func (in Inspector) Body(m Message) string {
	return strings.TrimPrefix(string(bodyOf(in.f, object(kBody, m), boolean(true))), "\ufeff")
}

// ParseJSON is JToken.Parse.
func (in Inspector) ParseJSON(text string) Value { return tokenValue(parseJSON(in.f.x, text)) }

// Text converts v to a string, like C#'s ToString.
func (in Inspector) Text(v Value) string { return in.f.newString(in.f.resultText(v)).s }

// BigInteger holds the digits of a JSON integer that does not fit into 64 bits.
type BigInteger string

// Native converts a value to nil, a bool, an int, a BigInteger, a float64, a string or a
// []Value. It returns an object or a dictionary unchanged.
func (in Inspector) Native(v Value) any {
	switch v = plainValue(v); v.k {
	case kNull:
		return nil
	case kBool:
		return v.bool()
	case kByte, kInt, kLong:
		return v.int()
	case kDouble:
		if v.s != "" {
			return BigInteger(v.s)
		}
		return v.double()
	case kString, kChar, kGUID:
		return v.String()
	case kJArray, kStrings, kChars, kInts, kObjects, kList, kSeq, kSet, kGroups:
		return items(in.f, v)
	}
	return v
}

// Keys returns the keys of a dictionary or a JSON object.
func (in Inspector) Keys(v Value) []string {
	var keys []string
	switch v.k {
	case kJObject:
		t := v.token()
		in.f.step(t.count())
		for i := range t.count() {
			keys = append(keys, t.propertyName(i))
		}
	case kDict, kHeaders, kMatched, kVariables:
		for _, p := range items(in.f, v) {
			keys = append(keys, p.o.(*pair).key.String())
		}
	}
	return keys
}

// Member returns a property of an object or an entry of a dictionary, or null if there is
// none. The values of a header or a query parameter are joined with commas.
func (in Inspector) Member(v Value, name string) Value {
	switch v.k {
	case kJObject:
		return tokenValue(v.token().get(name))
	case kDict, kRecord:
		return nullOnError(func() Value { return dictAt(in.f, v, Text(name)) })
	case kMatched, kVariables:
		return nullOnError(func() Value { return entryAt(in.f, v, Text(name)) })
	case kHeaders:
		if all, ok := valuesOf(v, name); ok {
			return in.f.newString(strings.Join(all, ","))
		}
		return null()
	}
	return in.property(v, name)
}

// property reads a property of v, including those that API Management offers only to templates.
// One of them is Request.HasBody.
func (in Inspector) property(v Value, name string) Value {
	switch {
	case v.k == kRequest && name == "HasBody":
		return boolean(in.property(v, "Body").k != kNull)
	case v.k == kURL && (name == "ToString" || name == "ToUri"):
		return in.f.newString(v.String())
	}
	if rows := membersNamed(membersOf(Type(v.k), false), name, false); len(rows) > 0 {
		return rows[0].run(in.f, []Value{v})
	}
	return null()
}

// FormatDate formats a date using a .NET format string. v may be a date value, a string that holds
// a date, "now" or "today". Any other value is returned as text.
func (in Inspector) FormatDate(v Value, layout string) string {
	date := v
	switch {
	case strings.EqualFold(v.s, "now") || strings.EqualFold(v.s, "today"):
		date = membersNamed(membersOf(Type(kDateTime), true), "UtcNow", false)[0].run(in.f, nil)
	case v.k == kString:
		if date = nullOnError(func() Value { return parse(v.s, kDateTime) }); date.k == kNull {
			return v.s
		}
	}
	return format(date, layout)
}

// FormatNumber applies a .NET format to a number.
func (Inspector) FormatNumber(n float64, layout string) string { return format(double(n), layout) }
