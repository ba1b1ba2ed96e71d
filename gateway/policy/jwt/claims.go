package jwt

import (
	"bytes"
	"encoding/json"
)

// Claims holds the values of each claim, in the form of Token.Claim.
type Claims map[string][]string

// ParseClaims returns the members of a JSON object, or nil if data is anything else.
func ParseClaims(data []byte) Claims { return claimsOf(decodeObject(data)) }

// Lookup returns the values of a claim. Dots in the name can also select the member of an object.
func (c Claims) Lookup(name string) []string {
	values := c[name]
	for i := 0; values == nil && i < len(name); i++ {
		if name[i] == '.' && len(c[name[:i]]) == 1 {
			values = ParseClaims([]byte(c[name[:i]][0])).Lookup(name[i+1:])
		}
	}
	return values
}

func decodeObject(data []byte) (object map[string]any) {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	if err := decoder.Decode(&object); err != nil || len(bytes.TrimSpace(data[decoder.InputOffset():])) > 0 {
		return nil
	}
	return object
}

func claimsOf(object map[string]any) Claims {
	if object == nil {
		return nil
	}
	out := make(Claims, len(object))
	for name, value := range object {
		out[name] = claimValues(value)
	}
	return out
}

func claimValues(claim any) (out []string) {
	list, ok := claim.([]any)
	if !ok {
		list = []any{claim}
	}
	for _, value := range list {
		switch v := value.(type) {
		case nil:
		case string:
			out = append(out, v)
		default:
			text, _ := json.Marshal(v) // it was decoded from JSON
			out = append(out, string(text))
		}
	}
	return out
}
