package fieldtest

import (
	"net/netip"
	"reflect"
	"slices"
	"testing"
)

// CheckEqual changes each exported field of a T in turn, at any depth, and fails if equal does not notice.
// It skips the fields with the given paths, such as ".TLS.Roots".
func CheckEqual[T any](t *testing.T, equal func(a, b *T) bool, skip ...string) {
	t.Helper()
	var a, b T
	w := walker{skip: skip, expect: func(path string, want bool) {
		if equal(&a, &b) != want || equal(&b, &a) != want {
			t.Errorf("%T%s: got equal %t, want %t", a, path, !want, want)
		}
	}}
	w.walk("", reflect.ValueOf(&a).Elem(), reflect.ValueOf(&b).Elem())
}

type walker struct {
	skip   []string
	expect func(path string, equal bool)
}

// walk fills two values in the same way, one after the other.
func (w walker) walk(path string, a, b reflect.Value) {
	if slices.Contains(w.skip, path) || !a.CanSet() {
		return
	}
	if a.Kind() == reflect.Struct && a.Type() != reflect.TypeFor[netip.Addr]() {
		for i := range a.NumField() {
			w.walk(path+"."+a.Type().Field(i).Name, a.Field(i), b.Field(i))
		}
		return
	}
	a.Set(nonZero(a.Type()))
	w.expect(path, false)
	b.Set(nonZero(b.Type()))
	w.expect(path, true)
	if a.Kind() == reflect.Pointer {
		w.walk(path, a.Elem(), b.Elem())
	} else if a.Kind() == reflect.Slice {
		w.walk(path, a.Index(0), b.Index(0))
	}
}

func nonZero(t reflect.Type) reflect.Value {
	switch t.Kind() {
	case reflect.Pointer:
		return reflect.New(t.Elem())
	case reflect.Slice:
		return reflect.MakeSlice(t, 1, 1)
	case reflect.Map:
		m := reflect.MakeMap(t)
		m.SetMapIndex(nonZero(t.Key()), nonZero(t.Elem()))
		return m
	case reflect.Struct:
		return reflect.ValueOf(netip.IPv6Loopback())
	case reflect.Bool:
		return reflect.ValueOf(true).Convert(t)
	default: // a number or a string
		return reflect.ValueOf('a').Convert(t)
	}
}
