package configs

import "meridian/configs/yamldoc"

// AccessDocument lets the admin API accept identities from OpenID Connect providers.
type AccessDocument struct {
	// Provider at which people sign in, in the dashboard or with meridian login.
	SignIn *SignInDocument `json:"signIn,omitempty"`
	// Issuers of the short-lived identity tokens that pipelines and other programs send.
	Workloads []WorkloadDocument `json:"workloads,omitempty" rule:"items=50"`
}

// SignInDocument configures single sign-on.
type SignInDocument struct {
	// URL of the provider, as in the iss claim of its tokens. It must use https, except on loopback.
	Issuer string `json:"issuer" rule:"required,length=500"`
	// ID of the client that is registered for Meridian at the provider.
	ClientID string `json:"clientId" rule:"required,length=255"`
	// Name of the secret that holds the client secret. Default: none, for a public client.
	Secret string `json:"secret,omitempty" rule:"length=64"`
	// Client for the device flow, if the provider requires a separate one. For Entra ID, allow public
	// client flows, and repeat the clientId here without a secret. Default: the same client.
	DeviceClient *DeviceClientDocument `json:"deviceClient,omitempty"`
	// Scopes to request in addition to openid. Default: email and profile.
	Scopes []string `json:"scopes,omitempty" rule:"items=20,length=255"`
	// Claim that names the person in events and in the audit log. A session keeps the name from its
	// sign-in. For Entra ID without the claim xms_edov, use preferred_username. Default: email.
	NameClaim string `json:"nameClaim,omitempty" rule:"length=255"`
	// Time after which people must sign in again, between 1m and 7d. Default: 12h.
	SessionLifetime yamldoc.Duration `json:"sessionLifetime,omitempty"`
	// URLs of the nodes' dashboards, such as https://us-1.example.com:8053. A browser that signs in
	// at one is signed in at all those that it can reach and whose certificates it trusts. For an SSH
	// tunnel, list an address such as http://localhost:8053. Default: only the one that it has opened.
	Dashboards []string `json:"dashboards,omitempty" rule:"items=16,length=300"`
	// PEM file with the CA certificates that verify the provider. Default: the system's CAs.
	CAFile string `json:"caFile,omitempty" rule:"length=1024"`
	// Rules that give people a role. A person who matches none cannot sign in.
	Rules []AccessRuleDocument `json:"rules" rule:"required,items=1000"`
}

// DeviceClientDocument is an OAuth client for the device flow.
type DeviceClientDocument struct {
	// ID of the client.
	ClientID string `json:"clientId" rule:"required,length=255"`
	// Name of the secret that holds the client secret. Default: none, for a public client.
	Secret string `json:"secret,omitempty" rule:"length=64"`
}

// WorkloadDocument is an issuer of identity tokens.
type WorkloadDocument struct {
	// Unique name, which becomes part of the callers' names. It must be a DNS label.
	Name string `json:"name" rule:"required,length=63"`
	// URL of the issuer, as in the iss claim of its tokens. It must use https, except on loopback.
	Issuer string `json:"issuer" rule:"required,length=500"`
	// Required value of the aud claim. Choose one that no other service accepts.
	Audience string `json:"audience" rule:"required,length=500"`
	// URL of the issuer's signing keys. Default: the one in its discovery document.
	JWKSURL string `json:"jwksUrl,omitempty" rule:"length=2000"`
	// Claim that names the caller in events and in the audit log. Default: sub.
	NameClaim string `json:"nameClaim,omitempty" rule:"length=255"`
	// PEM file with the CA certificates that verify the issuer. Default: the system's CAs.
	CAFile string `json:"caFile,omitempty" rule:"length=1024"`
	// Rules that give tokens a role. A token that matches none is refused.
	Rules []AccessRuleDocument `json:"rules" rule:"required,items=1000"`
}

// AccessRuleDocument gives a role to the callers that have certain claims. The first matching rule
// decides the role, and later ones with the same role add their profiles.
type AccessRuleDocument struct {
	// Accepted values of each claim, such as groups: [sre]. Every claim must have one of its values.
	// In a value, * matches any text. Write a nested claim with dots.
	Claims map[string][]string `json:"claims" rule:"required,items=200,free,length=500"`
	// Role of the callers.
	Role string `json:"role" rule:"required,enum=viewer|operator|admin"`
	// Profiles to which the callers are limited, like a team's token. Default: no limit.
	Profiles []string `json:"profiles,omitzero" rule:"items=64,length=253"`
	// Destinations that limited callers may add, as with token create --allow-address.
	AllowedAddresses []string `json:"allowedAddresses,omitempty" rule:"items=64,length=260"`
}
