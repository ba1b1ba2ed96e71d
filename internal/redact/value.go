package redact

import (
	"reflect"
	"strings"
)

// Value returns v with the secrets masked in its sentences and URLs. It copies what it changes, so v may share
// memory with live state. v must not contain a cycle.
//
// It leaves alone what programs depend on, whatever value someone gives a secret. That is every other
// string, such as a name, a code or a hash, and the parts of a plan: fields with the tag redact:"no",
// bytes, and nested values of interface types.
func Value[T any](r *Redactor, v T) T {
	if r.isEmpty() {
		return v
	}
	if masked, changed := r.walk(reflect.ValueOf(v)); changed {
		return masked.Interface().(T)
	}
	return v
}

// walk returns a masked copy of v. If there is nothing to mask, changed is false and out is not valid.
func (r *Redactor) walk(v reflect.Value) (out reflect.Value, changed bool) {
	switch v.Kind() {
	case reflect.String:
		if isIdentifier(v.String()) {
			break
		}
		if text := r.Text(v.String()); text != v.String() {
			out = reflect.ValueOf(text).Convert(v.Type())
		}
	case reflect.Pointer:
		if masked, changed := r.walk(v.Elem()); changed {
			out = reflect.New(masked.Type())
			out.Elem().Set(masked)
		}
	case reflect.Struct:
		out = r.walkStruct(v)
	case reflect.Slice:
		out = r.walkSlice(v)
	case reflect.Map:
		out = r.walkMap(v)
	}
	return out, out.IsValid()
}

func (r *Redactor) walkStruct(v reflect.Value) reflect.Value {
	out := reflect.New(v.Type()).Elem()
	if out.Set(v); !r.maskFields(out) {
		return reflect.Value{}
	}
	return out
}

// maskFields masks a struct in place, including the fields of those that it embeds.
func (r *Redactor) maskFields(v reflect.Value) (changed bool) {
	for i := range v.NumField() {
		switch field := v.Field(i); {
		case field.Kind() == reflect.Struct:
			changed = r.maskFields(field) || changed
		case field.CanSet():
			if masked, ok := r.walk(field); ok && v.Type().Field(i).Tag.Get("redact") != "no" {
				field.Set(masked)
				changed = true
			}
		}
	}
	return changed
}

func isIdentifier(s string) bool {
	return !strings.ContainsAny(s, " \t\n") && !strings.Contains(s, "://")
}

func (r *Redactor) walkSlice(v reflect.Value) (out reflect.Value) {
	if v.Type().Elem().Kind() == reflect.Uint8 {
		return out
	}
	for i := range v.Len() {
		masked, changed := r.walk(v.Index(i))
		if !changed {
			continue
		}
		if !out.IsValid() {
			out = reflect.MakeSlice(v.Type(), v.Len(), v.Len())
			reflect.Copy(out, v)
		}
		out.Index(i).Set(masked)
	}
	return out
}

func (r *Redactor) walkMap(v reflect.Value) reflect.Value {
	out, changed := reflect.MakeMapWithSize(v.Type(), v.Len()), false
	for key, value := range v.Seq2() {
		if masked, ok := r.walk(key); ok {
			key, changed = masked, true
		}
		if masked, ok := r.walk(value); ok {
			value, changed = masked, true
		}
		out.SetMapIndex(key, value)
	}
	if !changed {
		return reflect.Value{}
	}
	return out
}
