package importing

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
)

// Table is a JSON object whose members keep their order.
type Table []Member

// Member is a key of a Table and its value.
type Member = struct {
	Key   string
	Value any
}

// Set appends a member unless its value is nil.
func (t *Table) Set(key string, value any) {
	if value != nil {
		*t = append(*t, Member{key, value})
	}
}

// Get returns the value of a member; nil where there is none.
func (t Table) Get(key string) any {
	for _, m := range t {
		if m.Key == key {
			return m.Value
		}
	}
	return nil
}

// Text returns the value of a member that is a single value.
func (t Table) Text(key string) string { return Text(t.Get(key)) }

// Without returns the table without a member.
func (t Table) Without(key string) Table {
	return slices.DeleteFunc(slices.Clone(t), func(m Member) bool { return m.Key == key })
}

// MarshalJSON implements json.Marshaler.
func (t Table) MarshalJSON() ([]byte, error) {
	var b bytes.Buffer
	b.WriteByte('{')
	for i, m := range t {
		if i > 0 {
			b.WriteByte(',')
		}
		key, _ := json.Marshal(m.Key) // a string can always be encoded
		value, err := json.Marshal(m.Value)
		if err != nil {
			return nil, err
		}
		b.Write(key)
		b.WriteByte(':')
		b.Write(value)
	}
	b.WriteByte('}')
	return b.Bytes(), nil
}

// Text returns a single value as text; empty for anything else.
func Text(v any) string {
	switch v := v.(type) {
	case string:
		return v
	case json.Number:
		return v.String()
	case bool:
		return fmt.Sprint(v)
	}
	return ""
}
