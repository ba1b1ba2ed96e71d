package expr

import (
	"encoding/base64"
	"net/http"
	"strings"
)

// credentialMembers are the methods of string that parse credentials.
func credentialMembers() []member {
	asJWT := func(f *frame, a []Value) Value {
		f.chargeBytes(len(a[0].s))
		f.x.reserve(4 * len(a[0].s)) // memory for the token's parsed header and claims
		return JWT(a[0].s)
	}
	asBasic := func(_ *frame, a []Value) Value { // returns null for malformed credentials
		scheme, rest, _ := strings.Cut(strings.TrimSpace(a[0].s), " ")
		b, err := base64.StdEncoding.DecodeString(strings.TrimSpace(rest))
		user, password, ok := strings.Cut(string(b), ":")
		if !strings.EqualFold(scheme, "Basic") || err != nil || !ok {
			return null()
		}
		return object(kBasic, &credentials{user, password})
	}
	there := func(read function) function {
		return func(f *frame, a []Value) Value {
			v := read(f, a)
			f.locals[a[1].n] = v
			return boolean(v.k != kNull)
		}
	}
	return []member{
		{"AsJwt() Jwt", asJWT},
		{"AsBasic() BasicAuthCredentials", asBasic},
		{"TryParseJwt(out Jwt result) bool", there(asJWT)},
		{"TryParseBasic(out BasicAuthCredentials result) bool", there(asBasic)},
	}
}

// credentials are the user and password of Authorization: Basic.
type credentials struct{ user, password string }

func basicMembers() []member {
	user := stringGetter(func(c *credentials) string { return c.user })
	return []member{{"Username string", user}, {"UserId string", user}, {"Password string", stringGetter(func(c *credentials) string { return c.password })}}
}

// jwt is a parsed token. Its signature has not been checked; the validate-jwt policy does that.
type jwt struct{ head, body *Token }

// JWT parses a token, which may begin with "Bearer ", as AsJwt does. It returns null if the
// text is not a token.
func JWT(s string) Value {
	s = strings.TrimSpace(s)
	if scheme, rest, ok := strings.Cut(s, " "); ok && strings.EqualFold(scheme, "Bearer") {
		s = strings.TrimSpace(rest)
	}
	parts := strings.Split(s, ".")
	if len(parts) != 3 {
		return null()
	}
	head, body := jwtPart(parts[0]), jwtPart(parts[1])
	if head == nil || body == nil {
		return null()
	}
	return object(kJWT, &jwt{head, body})
}

func jwtPart(s string) (part *Token) {
	b, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(s, "="))
	if err != nil || catchError(func() { part = parseAs(nil, string(b), kJObject) }) != nil {
		return nil
	}
	return part
}

// claimValues returns the values of a claim, which may be a scalar or an array.
func claimValues(t *Token) []string {
	switch {
	case t == nil:
		return []string{}
	case t.k != kJArray:
		return []string{t.String()}
	}
	out := make([]string, t.count())
	for i, it := range t.children() {
		out[i] = it.String()
	}
	return out
}

func jwtMembers() []member {
	claim := func(name string) function {
		return func(_ *frame, a []Value) Value {
			j := a[0].o.(*jwt)
			from := j.body
			if name == "alg" || name == "typ" {
				from = j.head
			}
			if t := from.get(name); t != nil {
				return Text(t.String())
			}
			return null()
		}
	}
	date := func(name string) function { // seconds since 1970
		return func(_ *frame, a []Value) Value {
			t := a[0].o.(*jwt).body.get(name)
			if t == nil || t.k != kJValue || t.val.k != kLong {
				return null()
			}
			return nullOnError(func() Value { return Value{k: kDateTime, n: fromUnix(t.val.n, ticksPerSecond).n | kindUTC} })
		}
	}
	return []member{
		{"Id string", claim("jti")},
		{"Issuer string", claim("iss")},
		{"Subject string", claim("sub")},
		{"Algorithm string", claim("alg")},
		{"Type string", claim("typ")},
		{"Audiences string[]", func(_ *frame, a []Value) Value { return stringsOf(claimValues(a[0].o.(*jwt).body.get("aud"))) }},
		{"Claims IReadOnlyDictionary<string,string[]>", func(_ *frame, a []Value) Value {
			out := http.Header{}
			for _, p := range a[0].o.(*jwt).body.children() {
				out[p.name] = claimValues(p.child(0))
			}
			return object(kHeaders, out)
		}},
		{"ExpirationTime DateTime?", date("exp")},
		{"NotBefore DateTime?", date("nbf")},
		{"IssuedAt DateTime?", date("iat")},
	}
}
