package configs

// JWTDocument makes an API require a JSON Web Token from an identity provider.
type JWTDocument struct {
	// Issuer of the tokens, exactly as in their iss claim, such as https://login.example.com.
	// Its signing keys are found through OpenID discovery unless jwksUrl is set.
	Issuer string `json:"issuer" rule:"required,length=1000"`
	// Value that the aud claim must contain. Set either audience or audiences.
	Audience string `json:"audience,omitempty" rule:"free,length=1000"`
	// Values of which the aud claim must contain at least one.
	Audiences []string `json:"audiences,omitempty" rule:"free,items=100,length=1000"`
	// URL of the issuer's JSON Web Key Set. Default: found through OpenID discovery.
	JWKSURL string `json:"jwksUrl,omitempty" rule:"length=2000"`
	// Request header that carries the token. Default: Authorization, with the scheme Bearer.
	Header string `json:"header,omitempty"`
	// Tolerance for the times in a token, up to 1h. Default: 0s.
	ClockSkew *Duration `json:"clockSkew,omitempty"`
	// Claims that the token must have.
	Claims []ClaimDocument `json:"claims,omitempty" rule:"items=50"`
}

// ClaimDocument is a claim that a token must have.
type ClaimDocument struct {
	// Name of the claim, such as scope or roles.
	Name string `json:"name" rule:"required,free"`
	// Values that the claim must contain. The claims scope and scp are split at spaces.
	// Default: any value.
	Values []string `json:"values,omitempty" rule:"free,items=100,length=1000"`
	// Whether all of the values are required, or any one of them. Default: all.
	Match string `json:"match,omitempty" rule:"enum=all|any"`
}

// APIRateLimitDocument limits the requests to an API in each location.
type APIRateLimitDocument struct {
	// Number of requests that are allowed in each period.
	Calls int `json:"calls" rule:"required,min=1,max=1000000000"`
	// Length of the period, between 1s and 5m. Default: 1m.
	Period *Duration `json:"period,omitempty"`
	// Whether each subscription, each token subject or each client address has its own limit,
	// or the whole API shares one. Requests without a subscription or a subject are counted by
	// address. Default: subscription.
	By string `json:"by,omitempty" rule:"enum=subscription|subject|address|api"`
}

// CORSDocument allows web pages from other origins to call an API.
type CORSDocument struct {
	// Allowed origins, such as https://app.example.com, or * for all origins.
	Origins []string `json:"origins" rule:"required,items=100"`
	// Allowed methods. Default: all methods.
	Methods []string `json:"methods,omitempty" rule:"items=100"`
	// Allowed request headers. Default: all headers.
	Headers []string `json:"headers,omitempty" rule:"items=100"`
	// Response headers that scripts may read, in addition to those that browsers always allow.
	ExposeHeaders []string `json:"exposeHeaders,omitempty" rule:"items=100"`
	// Allows requests with cookies. Cannot be combined with the origin *. Default: false.
	Credentials bool `json:"credentials,omitempty"`
	// How long browsers may cache the result of a preflight request, up to 24h. Default: 10m.
	MaxAge *Duration `json:"maxAge,omitempty"`
}

// APICacheDocument caches the responses of an API according to their headers (RFC 9111).
type APICacheDocument struct {
	// Lifetime of responses that do not specify one. Default: 0s.
	DefaultTTL *Duration `json:"defaultTtl,omitempty"`
	// Maximum lifetime of a response. Default: 24h, or defaultTtl if that is longer.
	MaxTTL *Duration `json:"maxTtl,omitempty"`
	// How long an expired response may be served while the backend is failing. Default: 0s.
	StaleIfError *Duration `json:"staleIfError,omitempty"`
	// Cache to use. Default: prefer-external.
	Type string `json:"type,omitempty" rule:"enum=internal|external|prefer-external"`
}
