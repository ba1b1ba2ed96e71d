package redact

import "reflect"

// Value returns v with the secrets masked in all its strings. It copies what it changes, so v may share
// memory with live state. v must not contain a cycle.
//
// It leaves alone what programs depend on: fields with an enum tag or the tag redact:"no", bytes, and
// nested values of interface types, which hold parts of the service document.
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
			if masked, ok := r.walk(field); ok && !isExempt(v.Type().Field(i).Tag) {
				field.Set(masked)
				changed = true
			}
		}
	}
	return changed
}

func isExempt(tag reflect.StructTag) bool { return tag.Get("enum") != "" || tag.Get("redact") == "no" }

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
