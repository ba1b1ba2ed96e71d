package configs

// NamedValueDocument defines a value that policies and credentials refer to as
// {{name}}.
type NamedValueDocument struct {
	// Name of the value. It may contain letters, digits, dots, dashes and underscores.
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
	// Host names that the API serves, such as api.example.com or *.example.com. Default:
	// all hosts.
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
	// Caches responses according to their headers. Default: no caching.
	Cache *APICacheDocument `json:"cache,omitempty"`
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
