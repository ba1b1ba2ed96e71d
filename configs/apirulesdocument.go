package configs

import "meridian/configs/yamldoc"

// APIRulesDocument holds the keys that an API and apiDefaults have in common.
type APIRulesDocument struct {
	// Addresses and networks of the only clients that are served, such as 10.0.0.0/8. Others get status 403. A client
	// must be allowed by both the API and apiDefaults. Default: all clients.
	Allow []string `json:"allow,omitzero" rule:"items=1000"`
	// Addresses and networks of clients that get status 403, even if allow lists them. The lists of both the API and
	// apiDefaults apply.
	Deny []string `json:"deny,omitempty" rule:"items=1000"`
	// Asks another server, such as oauth2-proxy or Authelia, whether each request is allowed. A request must pass the
	// servers of both the API and apiDefaults.
	ForwardAuth *ForwardAuthDocument `json:"forwardAuth,omitempty"`
	// Changes the headers that backends receive, after the inbound policies. An API's changes take
	// precedence over those of apiDefaults.
	RequestHeaders HeaderRulesDocument `json:"requestHeaders,omitzero"`
	// Changes the headers of all responses, including the gateway's own redirects and errors. An API's changes take
	// precedence over those of apiDefaults. Vary is extended, and errors and temporary redirects are not made cacheable.
	ResponseHeaders HeaderRulesDocument `json:"responseHeaders,omitzero"`
	// Largest request body, or 0 for no limit. A larger one gets status 413. A gRPC stream counts as one
	// body. Default: no limit.
	MaxBodySize yamldoc.Size `json:"maxBodySize,omitempty"`
	// How long to wait for the response headers after the request has been sent, between 1ms and 1h. The client then
	// gets status 504. The backend's timeouts.response applies too. Default: no further limit.
	Timeout *yamldoc.Duration `json:"timeout,omitempty"`
	// Whether text responses of at least 1 KiB are compressed with gzip. Default: false.
	Compress *bool `json:"compress,omitempty"`
}

// ForwardAuthDocument names the server that decides about requests.
type ForwardAuthDocument struct {
	// URL that gets a GET with the client's headers, X-Forwarded-Method and X-Forwarded-Uri. Status 2xx allows the
	// request, and any other response is sent to the client. Without a response, the client gets status 502.
	URL string `json:"url" rule:"required,length=2000"`
	// Headers of the server's response that are passed to the backend. A client cannot set them.
	CopyHeaders []string `json:"copyHeaders,omitempty" rule:"items=50"`
	// How long to wait for the server, between 1ms and 1m. Default: 10s.
	Timeout *yamldoc.Duration `json:"timeout,omitempty"`
}

// HeaderRulesDocument changes headers.
type HeaderRulesDocument struct {
	// Headers to add or replace, with their values.
	Set map[string]string `json:"set,omitempty" rule:"items=50,free,length=8192"`
	// Names of the headers to remove.
	Remove []string `json:"remove,omitempty" rule:"items=50"`
}

// RedirectDocument sends clients to another URL.
type RedirectDocument struct {
	// URL to redirect to, such as https://www.example.com. The path below the API's path and the query are appended.
	To string `json:"to" rule:"required,length=2000"`
	// Status of the response: 301, 302, 303, 307 or 308. Default: 308.
	Status int `json:"status,omitempty"`
}
