package configs

import "meridian/configs/yamldoc"

// NamedValueDocument defines a value that policies and credentials refer to as
// {{name}}.
type NamedValueDocument struct {
	// Name of the value. It may contain letters, digits, dots, dashes and underscores.
	// It takes precedence over a Liquid variable with the same name.
	Name string `json:"name" rule:"required,length=256"`
	// The value in plain text. Set either value or secret.
	Value *string `json:"value,omitempty" rule:"blank,free,length=4096"`
	// Name of the secret that holds the value. Set either value or secret.
	Secret string `json:"secret,omitempty" rule:"length=64"`
}

// FragmentDocument defines a reusable policy fragment.
type FragmentDocument struct {
	// Name of the fragment. Policies include it with include-fragment and this name as
	// fragment-id.
	Name string `json:"name" rule:"required,length=80"`
	// Path of the fragment's XML file, relative to this document. The file must be in the
	// document's directory or a subdirectory.
	File string `json:"file" rule:"required,length=1024"`
}

// PoliciesDocument refers to a policy file.
type PoliciesDocument struct {
	// Path of the policy XML file, relative to this document. The file must be in the
	// document's directory or a subdirectory.
	File string `json:"file" rule:"required,length=1024"`
	// Allows this policy to skip the access checks of the enclosing scopes by leaving out the element base. Sections that
	// it lacks are then empty instead of inherited, as in Azure. A team's token cannot set it. Default: false.
	SkipEnclosing bool `json:"skipEnclosing,omitempty"`
}

// APIDocument defines an API: the requests under a base path, and how the gateways
// handle them.
type APIDocument struct {
	// Unique name of the API. Policies read it as context.Api.Id.
	Name string `json:"name" rule:"required,length=256"`
	// Human-readable name of the API. Policies read it as context.Api.Name. Default: the
	// value of name.
	DisplayName string `json:"displayName,omitempty" rule:"free,length=300"`
	// Base path of the API. If a request matches several APIs, the one with the longest
	// path is used. Default: /.
	Path string `json:"path,omitempty" rule:"blank,length=400"`
	// Host names that the API serves, such as api.example.com or *.example.com. Backends receive a client's Host only if
	// this document names it, or if * is the only entry. Default: all hosts.
	Hosts []string `json:"hosts,omitempty" rule:"items=100"`
	// Name of the backend or pool that receives the requests. Cannot be combined with
	// serviceUrl. Default: gateway.backend in the node file.
	Backend string `json:"backend,omitempty" rule:"length=80"`
	// URL that requests are forwarded to. Cannot be combined with backend.
	ServiceURL string `json:"serviceUrl,omitempty" rule:"length=2000"`
	// Like the hostHeader of a backend, for serviceUrl, a base-url in a policy, and gateway.backend in
	// the node file. Default: backend for an https URL with a host name, otherwise client.
	HostHeader string `json:"hostHeader,omitempty" rule:"enum=client|backend"`
	// Protocols that clients may use. A request over any other protocol gets status 404.
	// WebSocket connections need ws or wss. Default: all protocols.
	Protocols []string `json:"protocols,omitempty" rule:"items=4,enum=http|https|ws|wss"`
	// How to handle a path that a backend could decode as the path of a different
	// operation, such as /a%2Fb for /a/b. With refuse, the request gets status 400. With
	// asWritten, it is forwarded unchanged. Default: refuse.
	AmbiguousPaths string `json:"ambiguousPaths,omitempty" rule:"enum=refuse|asWritten"`
	// Whether a GET or HEAD request is sent once more, to another pool member or location, if its server fails or
	// hangs as a whole. It needs steering: apply. Turn it off if such requests have side effects. Default: true.
	SecondAttempt *bool `json:"secondAttempt,omitempty"`
	// Whether a PUT, a DELETE or a request with an Idempotency-Key header is sent again if it got no response.
	// Set it only if all backends, in all regions, recognize a repeated write. Default: false.
	ResendWrites bool `json:"resendWrites,omitempty"`
	// Whether requests need the key of an active subscription that covers this API.
	// Default: false.
	SubscriptionRequired *bool `json:"subscriptionRequired,omitempty"`
	// Names of the header and the query parameter that carry the subscription key.
	SubscriptionKeyParameterNames KeyParameterNamesDocument `json:"subscriptionKeyParameterNames,omitzero"`
	// Policies that apply to all requests to this API.
	Policies *PoliciesDocument `json:"policies,omitempty"`
	// Requires a valid JSON Web Token on every request. Default: no token is required.
	JWT *JWTDocument `json:"jwt,omitempty"`
	// Limits the rate of requests. Default: no limit.
	RateLimit *APIRateLimitDocument `json:"rateLimit,omitempty"`
	// Allows web pages from other origins to call the API (CORS).
	CORS *CORSDocument `json:"cors,omitempty"`
	// Whether to forward the CORS preflight requests for the listed operations to a backend that handles CORS itself.
	// They must pass the same checks as the operation, which must not use a policy file. Default: false.
	ForwardPreflights bool `json:"forwardPreflights,omitempty"`
	// Caches responses according to their headers. Default: no caching.
	Cache *APICacheDocument `json:"cache,omitempty"`
	// Redirects all requests instead of forwarding them. Cannot be combined with backend or serviceUrl.
	Redirect *RedirectDocument `json:"redirect,omitempty"`
	APIRulesDocument
	// Exempts the API from allow, deny and forwardAuth in apiDefaults. A team's token cannot set it. Default: false.
	SkipEnclosing bool `json:"skipEnclosing,omitempty"`
	// Operations of the API. If any are listed, a request must match one of them. Default:
	// all methods and paths are accepted.
	Operations []OperationDocument `json:"operations,omitempty" rule:"items=1000"`
	// Revision of the API, which policies can read. Default: 1.
	Revision string `json:"revision,omitempty" rule:"length=100"`
	// Version of the API, which policies can read. It is not added to the path.
	Version string `json:"version,omitempty" rule:"length=100"`
}

// OperationDocument defines one operation of an API by its method and URL template.
type OperationDocument struct {
	// Name of the operation, unique within the API. Policies read it as
	// context.Operation.Id.
	Name string `json:"name" rule:"required,length=80"`
	// Human-readable name of the operation. Policies read it as context.Operation.Name.
	// Default: the value of name.
	DisplayName string `json:"displayName,omitempty" rule:"free,length=300"`
	// HTTP method of the operation, or * for all methods.
	Method string `json:"method" rule:"required,length=32"`
	// URL template relative to the API's base path, such as /orders/{id}. A template that
	// ends in /* also matches every path under it.
	URLTemplate string `json:"urlTemplate" rule:"required,length=1000"`
	// Policies that apply to this operation.
	Policies *PoliciesDocument `json:"policies,omitempty"`
}

// ProductDocument defines a product: a group of APIs that one subscription gives access
// to.
type ProductDocument struct {
	// Unique name of the product. Subscriptions refer to it, and policies read it as
	// context.Product.Id.
	Name string `json:"name" rule:"required,length=256"`
	// Human-readable name of the product. Policies read it as context.Product.Name.
	// Default: the value of name.
	DisplayName string `json:"displayName,omitempty" rule:"free,length=300"`
	// Names of the APIs in the product.
	APIs []string `json:"apis,omitempty" rule:"items=10000"`
	// If false, the product is open: its APIs accept requests without a valid key, and its
	// policies apply to those requests. An API can be in only one open product. Default:
	// true.
	SubscriptionRequired *bool `json:"subscriptionRequired,omitempty"`
	// State that policies read as context.Product.State. As in Azure, it does not affect
	// access. Default: published.
	State string `json:"state,omitempty" rule:"enum=published|notPublished"`
	// Policies for requests with a subscription to this product. They apply between the
	// global policies and those of the API.
	Policies *PoliciesDocument `json:"policies,omitempty"`
}

// KeyParameterNamesDocument names the header and the query parameter that carry a
// subscription key.
type KeyParameterNamesDocument struct {
	// Name of the request header. Default: Ocp-Apim-Subscription-Key.
	Header string `json:"header,omitempty" rule:"length=100"`
	// Name of the query parameter, which is used if the header is absent. Default:
	// subscription-key.
	Query string `json:"query,omitempty" rule:"length=100"`
}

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
	ClockSkew *yamldoc.Duration `json:"clockSkew,omitempty"`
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
	Period *yamldoc.Duration `json:"period,omitempty"`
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
	MaxAge *yamldoc.Duration `json:"maxAge,omitempty"`
}

// APICacheDocument caches the responses of an API according to their headers (RFC 9111).
type APICacheDocument struct {
	// Lifetime of responses that do not specify one. Requests share them only if their headers match,
	// except for the routine ones of browsers, proxies and tracing. Default: 0s.
	DefaultTTL *yamldoc.Duration `json:"defaultTtl,omitempty"`
	// Maximum lifetime of a response. Default: 24h, or defaultTtl if that is longer.
	MaxTTL *yamldoc.Duration `json:"maxTtl,omitempty"`
	// How long an expired response may be served while the backend is failing. Default: 0s.
	StaleIfError *yamldoc.Duration `json:"staleIfError,omitempty"`
	// Cache to use. Default: prefer-external.
	Type string `json:"type,omitempty" rule:"enum=internal|external|prefer-external"`
}
