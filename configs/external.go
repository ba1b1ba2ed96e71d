package configs

import (
	"cmp"
	"fmt"

	"meridian/gateway/policy/identity"
	"meridian/internal/text/textfile"
)

// Logger is a destination for the events of log-to-eventhub. It has a File or a URL.
type Logger struct {
	Name    string // in lower case
	File    string
	URL     string // may contain a secret
	KeyFile string
}

// SigningKeys reads the keys for signing requests to the webhook, if it has any.
func (l Logger) SigningKeys() ([][]byte, error) {
	if l.KeyFile == "" {
		return nil, nil
	}
	return textfile.ReadKeys(l.KeyFile, "24, 32, 48 or 64", 24, 32, 48, 64)
}

// identities compiles gateway.identities.
func (c *nodeCompiler) identities(docs []IdentitySection, p *path) (out identity.Sources) {
	taken := map[string]int{}
	for i := range docs {
		d, at := &docs[i], p.item(i)
		if c.r.hasErrorWithin(at) {
			continue
		}
		c.r.unique(taken, lower(d.ClientID), i, at.key("clientId"), "%s is already the clientId of identities[%d]", quote(d.ClientID))
		s := identity.Source{
			ClientID: d.ClientID, CAFile: c.file(d.CAFile), Resources: d.Resources, ResourceParameter: d.ResourceParameter,
			CredentialFile: c.file(cmp.Or(d.ClientSecretFile, d.FederatedTokenFile, d.EndpointHeaderFile)),
		}
		key, address := "tokenUrl", d.TokenURL
		switch {
		case d.Endpoint != "":
			s.Method, key, address = identity.ManagedEndpoint, "endpoint", d.Endpoint
		case d.FederatedTokenFile != "":
			s.Method = identity.FederatedToken
		}
		switch problem := d.conflict(i == 0); {
		case problem != "":
			c.r.fail(at, "%s", problem)
		case !validWebURL(address):
			c.r.fail(at.key(key), "%s must be an http or https URL without credentials or a fragment", quoteURL(address))
		default:
			s.URL = parsed(c.r, address, at.key(key), parseServiceURI)
			out = append(out, s)
		}
	}
	return out
}

// conflict describes what is wrong with the combination of keys, or returns "".
func (d *IdentitySection) conflict(first bool) string {
	switch {
	case (d.TokenURL == "") == (d.Endpoint == ""):
		return "must have exactly one of tokenUrl and endpoint"
	case d.Resources != nil && len(d.Resources) == 0:
		return "resources must not be empty; omit it to allow all resources"
	case d.ClientID == "" && (d.TokenURL != "" || !first):
		return "clientId is required, unless this is the first identity and it has an endpoint"
	case d.Endpoint != "" && cmp.Or(d.ClientSecretFile, d.FederatedTokenFile, d.ResourceParameter) != "":
		return "clientSecretFile, federatedTokenFile and resourceParameter can only be used with tokenUrl"
	case d.Endpoint != "":
		return ""
	case d.EndpointHeaderFile != "":
		return "endpointHeaderFile can only be used with endpoint"
	case (d.ClientSecretFile == "") == (d.FederatedTokenFile == ""):
		return "tokenUrl requires exactly one of clientSecretFile and federatedTokenFile"
	}
	return ""
}

// loggers compiles gateway.loggers.
func (c *nodeCompiler) loggers(docs []LoggerSection, p *path) (out []Logger) {
	taken := map[string]int{}
	for i, d := range docs {
		at := p.item(i)
		if c.r.hasErrorWithin(at) {
			continue
		}
		c.r.unique(taken, lower(d.Name), i, at.key("name"), "%s is already the name of loggers[%d]", quote(d.Name))
		switch {
		case (d.File == "") == (d.URL == ""):
			c.r.fail(at, "must have exactly one of file and url")
		case d.URL != "":
			parsed(c.r, d.URL, at.key("url"), parseServiceURI)
		case d.KeyFile != "":
			c.r.fail(at.key("keyFile"), "can only be used with url")
		}
		out = append(out, Logger{Name: lower(d.Name), File: c.file(d.File), URL: d.URL, KeyFile: c.file(d.KeyFile)})
	}
	return out
}

// checkExternalFiles checks the files of the identities and loggers.
func (g *NodeGateway) checkExternalFiles(check func(key string, err error)) {
	for i := range g.Identities {
		check(fmt.Sprintf("gateway.identities[%d]", i), g.Identities[i].CheckFiles())
	}
	for i, l := range g.Loggers {
		_, err := l.SigningKeys()
		check(fmt.Sprintf("gateway.loggers[%d].keyFile", i), err)
	}
}
