package expr

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"meridian/internal/binread"
)

// maxStoredDepth limits the nesting depth in EncodeValue, which guards against cyclic values.
const maxStoredDepth = 32

// storedKinds lists the kinds that EncodeValue supports. Only append to this list, because its
// indexes are stored in external caches.
func storedKinds() []kind {
	return []kind{
		kNull, kBool, kByte, kChar, kInt, kLong, kDouble, kDateTime, kDateTimeOffset, kTimeSpan, kString, kGUID, kURI,
		kBytes, kStrings, kChars, kInts, kObjects, kList, kSeq, kDict, kSet, kRecord, kPair,
		kJObject, kJArray, kJValue, kJProperty, kJWT, kResponse, kDayOfWeek,
	}
}

// EncodeValue serializes v and its type, so that DecodeValue can restore it in another request or
// process. It returns nil if the result would be longer than limit bytes.
func (x *Context) EncodeValue(v Value, limit int) ([]byte, error) {
	e := valueEncoder{x: x, limit: limit}
	x.beginMetering()
	defer x.endMetering(null())
	var err error
	switch failed := catchError(func() { err = e.encode(v, 0) }); {
	case failed == nil:
		return e.data, err
	case failed.Kind == Limit && !failed.Budget:
		return nil, nil
	default:
		return nil, failed
	}
}

// valueEncoder writes each value as its kind, a number, a string and a list of values.
type valueEncoder struct {
	x     *Context
	limit int
	data  []byte
}

func (e *valueEncoder) encode(v Value, depth int) error {
	tag := slices.Index(storedKinds(), v.k)
	if tag < 0 {
		return fmt.Errorf("a value of type %s cannot be cached", Type(v.k))
	}
	v, children := e.split(v)
	if depth > maxStoredDepth || len(e.data)+len(v.s) > e.limit {
		panic(bodyTooLong(e.limit))
	}
	e.x.reserve(len(v.s) + 8)
	for _, n := range []int64{int64(tag), v.n, int64(len(v.s)), int64(len(children))} {
		e.data = binary.AppendVarint(e.data, n)
	}
	e.data = append(e.data, v.s...)
	for _, child := range children {
		if err := e.encode(child, depth+1); err != nil {
			return err
		}
	}
	return nil
}

// split flattens an object into the fields v.n and v.s and a list of children.
func (e *valueEncoder) split(v Value) (_ Value, children []Value) {
	switch o := v.o.(type) {
	case nil:
	case []byte:
		v.s = string(o)
	case []string:
		for _, s := range o {
			children = append(children, Text(s))
		}
	case *list:
		children = o.items
	case *dict:
		v.n, children = boolean(o.fold).n, slices.Concat(o.keys, o.vals)
	case *pair:
		children = []Value{o.key, o.val}
	case *jwt:
		children = []Value{tokenValue(o.head), tokenValue(o.body)}
	case *Token:
		if o.k == kJValue {
			return v, []Value{o.val}
		}
		v.s = writeJSON(e.x, o, false, e.limit)
	case *Response:
		return e.splitResponse(o)
	default: // a Guid or a Uri
		v.s = v.String()
	}
	return v, children
}

func (e *valueEncoder) splitResponse(r *Response) (Value, []Value) {
	body, err := r.Body(e.x.Memory, e.limit)
	if failed, ok := errors.AsType[*Error](err); ok {
		panic(failed)
	}
	children := []Value{Text(r.reason())}
	for name, values := range r.HTTP.Header {
		for _, value := range values {
			children = append(children, Text(name), Text(value))
		}
	}
	return Value{n: int64(r.HTTP.StatusCode), s: string(body)}, children
}

// DecodeValue reads the result of EncodeValue. ok is false if data is invalid. The error is
// set only if the request's memory account has no room for the value.
func (x *Context) DecodeValue(data []byte) (v Value, ok bool, err error) {
	d := valueDecoder{x, binread.Reader{Rest: data}}
	x.beginMetering()
	failed := catchError(func() { v = d.decode(0) })
	v = x.endMetering(v)
	if failed != nil && failed.Budget {
		return v, false, failed
	}
	return v, failed == nil, nil
}

type valueDecoder struct {
	x *Context
	binread.Reader
}

func (d *valueDecoder) require(valid bool) {
	if !valid {
		panic(fail(Body, "The cached value is invalid."))
	}
}

func (d *valueDecoder) decode(depth int) Value {
	kinds := storedKinds()
	tag, n, length, count := uint64(d.Varint()), d.Varint(), uint64(d.Varint()), uint64(d.Varint())
	d.require(!d.Failed && depth <= maxStoredDepth && tag < uint64(len(kinds)) && length <= uint64(len(d.Rest)))
	d.x.reserve(int(length) + 2*valueBytes)
	v := Value{k: kinds[tag], n: n, s: string(d.Bytes(int(length)))}
	var children []Value
	for range count {
		children = append(children, d.decode(depth+1))
	}
	return d.join(v, children)
}

// join reverses valueEncoder.split.
func (d *valueDecoder) join(v Value, children []Value) Value {
	switch v.k {
	case kGUID:
		if g := nullOnError(func() Value { return parse(v.s, kGUID) }); g.k != kNull {
			return g
		}
		// Keep the text, because context.RequestId has the type Guid but may hold any string.
		return object(kGUID, v.s)
	case kURI:
		u, err := url.Parse(v.s)
		d.require(err == nil)
		return object(kURI, uri{u})
	case kBytes:
		return bytesOf([]byte(v.s))
	case kStrings:
		return arrayOf(String, children)
	case kChars, kInts, kObjects, kList, kSeq:
		return object(v.k, &list{children})
	case kDict, kSet, kRecord:
		out, half := &dict{fold: v.bool(), index: map[string]int{}}, len(children)/2
		for i := range half {
			out.set(children[i], children[half+i])
		}
		return object(v.k, out)
	case kPair:
		d.require(len(children) == 2)
		return object(kPair, &pair{children[0], children[1]})
	case kJObject, kJArray, kJValue, kJProperty, kJWT:
		return d.joinJSON(v, children)
	case kResponse:
		return d.joinResponse(v, children)
	}
	return v
}

func (d *valueDecoder) joinJSON(v Value, children []Value) Value {
	switch v.k {
	case kJValue:
		d.require(len(children) == 1)
		return tokenValue(newValue(children[0]))
	case kJProperty:
		for _, property := range parseAs(d.x, "{"+v.s+"}", kJObject).children() {
			children = append(children, tokenValue(property))
		}
		d.require(len(children) == 1)
		return children[0]
	case kJWT:
		d.require(len(children) == 2 && children[0].k == kJObject && children[1].k == kJObject)
		return object(kJWT, &jwt{head: children[0].token(), body: children[1].token()})
	}
	return tokenValue(parseAs(d.x, v.s, v.k))
}

func (d *valueDecoder) joinResponse(v Value, children []Value) Value {
	d.require(len(children)%2 == 1 && v.n >= 200 && v.n <= 999)
	r := &Response{Reason: children[0].s, HTTP: &http.Response{StatusCode: v.int(), ProtoMajor: 1, ProtoMinor: 1, Header: http.Header{}}}
	for field := range slices.Chunk(children[1:], 2) {
		r.HTTP.Header.Add(field[0].s, field[1].s)
	}
	r.SetReservedBody(d.x.Memory, []byte(v.s))
	return object(kResponse, r)
}
