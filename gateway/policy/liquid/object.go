package liquid

import (
	"github.com/osteele/liquid/values"

	"meridian/gateway/policy/expr"
)

// valueBytes is the approximate memory of one converted value or XML element.
const valueBytes = 160

// container is a value with named members.
type container interface {
	member(name string) any
	items() []any // for loops
	String() string
}

// object adapts a container to the library. It implements values.Value, so the library
// never uses reflection on Meridian's own types.
type object struct {
	container
	loop []any
}

var _ values.Value = (*object)(nil)

// Interface implements values.Value.
func (o *object) Interface() any { return o }

// Int implements values.Value.
func (*object) Int() int { panic(values.TypeError("an object is not a number")) }

// Equal implements values.Value.
func (o *object) Equal(other values.Value) bool {
	if s, ok := other.Interface().(string); ok {
		return s == o.String()
	}
	return other.Interface() == o
}

// Less implements values.Value.
func (*object) Less(values.Value) bool { return false }

// Test implements values.Value.
func (*object) Test() bool { return true }

// Contains implements values.Value.
func (o *object) Contains(key values.Value) bool { return o.IndexValue(key).Interface() != nil }

// IndexValue implements values.Value.
func (o *object) IndexValue(key values.Value) values.Value {
	if name, ok := key.Interface().(string); ok {
		return values.ValueOf(o.member(name))
	}
	return values.ValueOf(o.elements()).IndexValue(key)
}

// PropertyValue implements values.Value.
func (o *object) PropertyValue(key values.Value) values.Value {
	v := o.IndexValue(key)
	if v.Interface() == nil && key.Interface() == "size" {
		return values.ValueOf(o.Len())
	}
	return v
}

// Len returns the number of iterations of a loop over the object.
func (o *object) Len() int { return len(o.elements()) }

// Index returns the value for one iteration.
func (o *object) Index(i int) any { return o.elements()[i] }

func (o *object) elements() []any {
	if o.loop == nil {
		o.loop = o.items()
	}
	return o.loop
}

// convert returns the form of a value that the library works with.
func (r *rendering) convert(v expr.Value, depth int) any {
	if depth > maxDepth {
		panic(limitError("Arrays are nested more than %d levels deep.", maxDepth))
	}
	switch native := r.Native(v).(type) {
	case []expr.Value:
		r.Retain(len(native) * valueBytes)
		out := make([]any, len(native))
		for i, element := range native {
			out[i] = r.convert(element, depth+1)
		}
		return out
	case expr.Value:
		return &object{container: &inspected{r: r, value: native}}
	default:
		return native
	}
}

// inspected is an object of the expression language. Members are converted on first use.
type inspected struct {
	r       *rendering
	value   expr.Value
	members map[string]any
}

func (o *inspected) String() string { return o.r.Text(o.value) }

func (o *inspected) member(name string) any {
	if v, ok := o.members[name]; ok {
		return v
	}
	o.r.step()
	o.r.Retain(valueBytes)
	if o.members == nil {
		o.members = map[string]any{}
	}
	o.members[name] = o.r.convert(o.r.Member(o.value, name), 0)
	return o.members[name]
}

func (o *inspected) items() []any {
	var out []any
	for _, key := range o.r.Keys(o.value) {
		out = append(out, &object{container: entry{o, key}})
	}
	return out
}

// entry is a key and its value in a loop over a dictionary.
type entry struct {
	parent *inspected
	key    string
}

func (e entry) items() []any { return []any{e.key, e.parent.member(e.key)} }

func (e entry) String() string {
	return "[" + e.key + ", " + e.parent.r.text(e.parent.member(e.key)) + "]"
}

func (e entry) member(name string) any {
	switch name {
	case "Key":
		return e.key
	case "Value":
		return e.parent.member(e.key)
	}
	return nil
}
