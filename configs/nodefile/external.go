package nodefile

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"meridian/configs/netparse"
	"meridian/configs/yamldoc"
	"meridian/gateway/policy/identity"
	"meridian/internal/certfile"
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
func (c *compiler) identities(docs []IdentitySection, p *yamldoc.Path) (out identity.Sources) {
	taken := map[string]int{}
	for i := range docs {
		d, at := &docs[i], p.Item(i)
		if c.r.HasErrorWithin(at) {
			continue
		}
		c.r.Unique(taken, strings.ToLower(d.ClientID), i, at.Key("clientId"), "%s is already the clientId of identities[%d]", yamldoc.Quote(d.ClientID))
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
			c.r.Fail(at, "%s", problem)
		case !netparse.ValidWebURL(address):
			c.r.Fail(at.Key(key), "%s must be an http or https URL without credentials or a fragment",
				netparse.QuoteURL(address))
		case len(d.Resources) == 0:
			c.r.Fail(at, "resources must list the resources for which policies may obtain tokens, "+
				"as in resources: [https://cognitiveservices.azure.com]")
		default:
			s.URL = yamldoc.Parsed(c.r, address, at.Key(key), netparse.ServiceURI)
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
func (c *compiler) loggers(docs []LoggerSection, p *yamldoc.Path) (out []Logger) {
	taken := map[string]int{}
	for i, d := range docs {
		at := p.Item(i)
		if c.r.HasErrorWithin(at) {
			continue
		}
		c.r.Unique(taken, strings.ToLower(d.Name), i, at.Key("name"), "%s is already the name of loggers[%d]",
			yamldoc.Quote(d.Name))
		switch {
		case (d.File == "") == (d.URL == ""):
			c.r.Fail(at, "must have exactly one of file and url")
		case d.URL != "":
			yamldoc.Parsed(c.r, d.URL, at.Key("url"), netparse.ServiceURI)
		case d.KeyFile != "":
			c.r.Fail(at.Key("keyFile"), "can only be used with url")
		}
		out = append(out, Logger{Name: strings.ToLower(d.Name), File: c.file(d.File), URL: d.URL, KeyFile: c.file(d.KeyFile)})
	}
	return out
}

// checkExternalFiles checks the files of the identities and loggers.
func (g *Gateway) checkExternalFiles(check func(key string, err error)) {
	for i := range g.Identities {
		check(fmt.Sprintf("gateway.identities[%d]", i), g.Identities[i].CheckFiles())
	}
	for i, l := range g.Loggers {
		_, err := l.SigningKeys()
		check(fmt.Sprintf("gateway.loggers[%d].keyFile", i), err)
	}
}

// ReadGossipKeys reads a cluster.keyFile, which holds keys of 16, 24 or 32 bytes. The
// first key encrypts. Errors never include the content of the file.
func ReadGossipKeys(name string) ([][]byte, error) {
	return textfile.ReadKeys(name, "16, 24 or 32", 16, 24, 32)
}

// ReadSecretsKeys reads a node.secretsKeyFile, which holds keys of 32 bytes. The first
// key encrypts. Errors never include the content of the file.
func ReadSecretsKeys(name string) ([][]byte, error) { return textfile.ReadKeys(name, "32", 32) }

// CheckFiles reads every key and certificate file that the node file refers to, as a
// node does at startup, and returns the errors of all that are unusable. Errors never
// include the content of a file.
func (n *Node) CheckFiles() error {
	var errs []error
	check := func(key string, err error) {
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", key, err))
		}
	}
	if name := n.DNS.CookieSecretFile; name != "" {
		_, err := textfile.ReadPrivate(name)
		check("dns.cookieSecretFile", err)
	}
	if n.SecretsKeyFile != "" {
		_, err := ReadSecretsKeys(n.SecretsKeyFile)
		check("node.secretsKeyFile", err)
	}
	if n.Cluster != nil {
		_, err := ReadGossipKeys(n.Cluster.KeyFile)
		check("cluster.keyFile", err)
	}
	check("admin.tls", n.Admin.TLS.check())
	check("admin.clientCAs", checkCAs(n.Admin.ClientCAs))
	if n.Gateway != nil {
		for i, l := range n.Gateway.Listen {
			check(fmt.Sprintf("gateway.listen[%d]", i), l.TLS.check())
		}
		n.Gateway.checkExternalFiles(check)
	}
	if n.Scaling != nil {
		check("scaling", n.Scaling.Check())
	}
	return errors.Join(errs...)
}

// check loads the certificate and its key to verify that they are usable.
func (k *KeyPair) check() error {
	if k == nil || *k == (KeyPair{}) {
		return nil
	}
	_, err := certfile.Read(k.Certificate, k.Key)
	return err
}

func checkCAs(name string) error {
	if name == "" {
		return nil
	}
	data, err := textfile.Read(name, certfile.MaxSize)
	if err != nil {
		return err
	}
	if _, err := certfile.Pool(data); err != nil {
		return fmt.Errorf("reading %s: %w", name, err)
	}
	return nil
}
