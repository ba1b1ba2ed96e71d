package intent

import (
	"bytes"
	"encoding/json"
	"fmt"
)

// MaxEncoded is the maximum size of an encoded value or node registration, in bytes.
const MaxEncoded = 48 << 10

// Encode returns the value as JSON. It fails if the result exceeds MaxEncoded.
func (v Value) Encode() ([]byte, error) {
	if err := v.Validate(); err != nil {
		return nil, fmt.Errorf("encoding intent: %w", err)
	}
	return encode("intent", v)
}

// Decode parses and validates an encoded value. It ignores unknown fields, which a newer release
// may have written.
func Decode(data []byte) (v Value, err error) {
	if err := decode("intent", data, &v); err != nil {
		return Value{}, err
	}
	if v, err = v.canonical(); err != nil {
		return Value{}, fmt.Errorf("decoding intent: %w", err)
	}
	return v, nil
}

// canonical returns an equal value in the canonical form that Encode writes.
func (v Value) canonical() (Value, error) {
	if len(v.Seen) == 0 {
		v.Seen = nil
	}
	v.Bypass = nilIfEmpty(v.Bypass)
	if err := v.Validate(); err != nil {
		return v, err
	}
	var detail bytes.Buffer
	if len(v.Detail) > 0 {
		if err := json.Compact(&detail, v.Detail); err != nil {
			return v, err
		}
	}
	v.Detail = detail.Bytes()
	return v, nil
}

func encode(what string, v any) ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		return nil, fmt.Errorf("encoding %s: %w", what, err)
	}
	data := bytes.TrimSuffix(b.Bytes(), []byte("\n"))
	if len(data) > MaxEncoded {
		return nil, fmt.Errorf("encoding %s: %d bytes exceed the limit of %d", what, len(data), MaxEncoded)
	}
	return data, nil
}

func decode(what string, data []byte, v any) error {
	if len(data) > MaxEncoded {
		return fmt.Errorf("decoding %s: %d bytes exceed the limit of %d", what, len(data), MaxEncoded)
	}
	if err := json.Unmarshal(data, v); err != nil {
		return fmt.Errorf("decoding %s: %w", what, err)
	}
	return nil
}

func nilIfEmpty[T any](list []T) []T {
	if len(list) == 0 {
		return nil
	}
	return list
}
