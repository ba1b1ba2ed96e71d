package policy

import (
	"fmt"
	"slices"
	"strings"

	"meridian/gateway/policy/jwt"
)

// textList is a list of values, such as the <audience> elements of <audiences>.
type textList struct {
	terms    []*term
	literals []string // of the terms that are not expressions
}

func (l *textList) add(t *term) {
	l.terms = append(l.terms, t)
	if t.program == nil {
		l.literals = append(l.literals, t.literal)
	}
}

// compile adds the children of e, which must all have the name item.
func (l *textList) compile(c *compiler, e *element, item string) bool {
	ok := c.only(e, item)
	for _, child := range e.children {
		t := c.value(child, attr{name: item, code: true, want: wantName})
		if t == nil || !c.known(child, nil) || !c.room(child) {
			ok = false
			continue
		}
		l.add(t)
	}
	return ok
}

// compileNonEmpty is like compile, but rejects an empty list, which would disable a check.
func (l *textList) compileNonEmpty(c *compiler, e *element, item string) bool {
	ok := l.compile(c, e, item)
	if ok && len(e.children) == 0 && c.missing == "" {
		c.refuse(e.src, e.at, "<%s> must have at least one <%s>", e.name, item)
		return false
	}
	return ok
}

// texts returns the values. The caller must not modify them.
func (l *textList) texts(r *run) []string {
	if len(l.literals) == len(l.terms) {
		return l.literals
	}
	out := make([]string, len(l.terms))
	for i, t := range l.terms {
		out[i] = t.text(r)
	}
	return out
}

// allows reports whether the list is empty, or contains one of the values of a claim.
func (l *textList) allows(r *run, values []string, equal func(listed, value string) bool) bool {
	for _, listed := range l.texts(r) {
		if listed != "" && slices.ContainsFunc(values, func(v string) bool { return equal(listed, v) }) {
			return true
		}
	}
	return len(l.terms) == 0
}

// requiredClaim is a <claim> in <required-claims>.
// The claim must be present even if no values are listed. A separator splits it into several values.
type requiredClaim struct {
	name, match, separator *term
	values                 textList
}

func (o *tokenCheck) compileClaims(c *compiler, e *element) bool {
	if !c.only(e, "claim") {
		return false
	}
	ok := true
	for _, child := range e.children {
		t, valid := c.terms(child, []attr{
			{name: "name", required: true, code: true, want: wantName},
			{name: "match", code: true, want: wantChoice, choices: []string{"all", "any"}},
			{name: "separator", code: true},
		})
		claim := requiredClaim{name: t["name"], match: t["match"], separator: t["separator"]}
		ok = claim.values.compile(c, child, "value") && c.room(child) && valid && ok
		o.claims = append(o.claims, claim)
	}
	return ok
}

// checkClaims checks the audience and the required claims of a verified token.
func (o *tokenCheck) checkClaims(r *run, token *jwt.Token) *Failure {
	if !o.audiences.allows(r, o.audienceOf(token), sameAudience) {
		return audienceFailure()
	}
	if o.entra != nil {
		if failure := o.entra.check(r, token); failure != nil {
			return failure
		}
	}
	var missing []string
	var failure *Failure
	for i := range o.claims {
		name := o.claims[i].name.name(r)
		if values := token.Claim(name); len(values) == 0 {
			missing = append(missing, name)
		} else if failure == nil && !o.claims[i].accepts(r, values) {
			failure = claimFailure(name, values)
		}
	}
	if len(missing) > 0 {
		return claimFailure(strings.Join(missing, ", "), nil)
	}
	return failure
}

// audienceOf returns the audiences of a token. An access token of Amazon Cognito names its
// application in client_id instead. That is accepted only if the API checks token_use, because
// an API for ID tokens would otherwise accept access tokens too.
func (o *tokenCheck) audienceOf(token *jwt.Token) []string {
	audiences := token.Claim("aud")
	if len(audiences) == 0 && o.restrictsClaim("token_use") && slices.Equal(token.Claim("token_use"), []string{"access"}) {
		return token.Claim("client_id")
	}
	return audiences
}

// restrictsClaim reports whether the policy requires certain values of a claim.
func (o *tokenCheck) restrictsClaim(name string) bool {
	return slices.ContainsFunc(o.claims, func(c requiredClaim) bool { return c.name.constant() == name && len(c.values.terms) > 0 })
}

func sameAudience(listed, value string) bool { return listed == value }

func (c *requiredClaim) accepts(r *run, values []string) bool {
	separator := ""
	if c.separator != nil {
		separator = c.separator.text(r)
	}
	wanted, found := c.values.texts(r), 0
	for _, want := range wanted {
		if slices.ContainsFunc(values, func(v string) bool { return claimContains(v, separator, want) }) {
			found++
		}
	}
	return found == len(wanted) || found > 0 && c.match.choice(r, "all") == "any"
}

func claimContains(value, separator, want string) bool {
	if separator == "" {
		return value == want
	}
	for item := range strings.SplitSeq(value, separator) {
		if item != "" && strings.TrimSpace(item) == want {
			return true
		}
	}
	return false
}

func audienceFailure() *Failure {
	return tokenFailure("TokenAudienceNotAllowed", "jwt_audience", "JWT audience is not allowed")
}

// claimFailure reports a claim that has the wrong values, or is missing if there are none.
func claimFailure(name string, values []string) *Failure {
	if len(values) == 0 {
		return tokenFailure("TokenClaimNotFound", "jwt_claim", "JWT token is missing the following claims: "+name)
	}
	return tokenFailure("TokenClaimValueNotAllowed", "jwt_claim", fmt.Sprintf("Claim %s value of %s is not allowed", name, clip(strings.Join(values, ","))))
}
