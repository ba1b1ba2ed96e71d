package configs

// IdentitySection defines a source of access tokens for authentication-managed-identity.
type IdentitySection struct {
	// Client ID of the identity, which policies select with client-id. Required with
	// tokenUrl. Default: the system-assigned identity of endpoint.
	ClientID string `json:"clientId,omitempty" rule:"env,length=256"`
	// URL of an OAuth 2.0 token endpoint. It requires clientSecretFile or
	// federatedTokenFile. Set either tokenUrl or endpoint.
	TokenURL string `json:"tokenUrl,omitempty" rule:"env,length=2048"`
	// Path of a file with the client secret.
	ClientSecretFile string `json:"clientSecretFile,omitempty" rule:"env,length=1024"`
	// Path of a file with a JWT to send as the client assertion, such as the token of a
	// Kubernetes service account.
	FederatedTokenFile string `json:"federatedTokenFile,omitempty" rule:"env,length=1024"`
	// Form parameter in which tokenUrl receives the unchanged resource. Default: scope, with
	// /.default appended to the resource.
	ResourceParameter string `json:"resourceParameter,omitempty" rule:"enum=scope|resource|audience"`
	// Full URL of a managed-identity endpoint, including its path.
	Endpoint string `json:"endpoint,omitempty" rule:"env,length=2048"`
	// Path of a file with the value of the X-IDENTITY-HEADER header for endpoint. Default:
	// the header is not sent.
	EndpointHeaderFile string `json:"endpointHeaderFile,omitempty" rule:"env,length=1024"`
	// Path of a PEM file with the CAs to trust for tokenUrl or endpoint. Default: those of
	// the system.
	CAFile string `json:"caFile,omitempty" rule:"env,length=1024"`
	// Resources for which policies may obtain tokens. Default: all.
	Resources []string `json:"resources,omitempty" rule:"items=256,length=2048"`
}

// LoggerSection defines a destination for the events of log-to-eventhub.
type LoggerSection struct {
	// Unique name of the logger (case-insensitive), which policies use as logger-id.
	Name string `json:"name" rule:"required,length=256"`
	// Path of a file to append the events to, one JSON object per line. Set either file or
	// url.
	File string `json:"file,omitempty" rule:"env,length=1024"`
	// URL of a webhook that receives JSON arrays of events.
	URL string `json:"url,omitempty" rule:"env,length=2048"`
	// Path of a file with keys for signing the requests to url, one per line, each of 24, 32,
	// 48 or 64 bytes in base64 or hexadecimal. Default: requests are not signed.
	KeyFile string `json:"keyFile,omitempty" rule:"env,length=1024"`
}
