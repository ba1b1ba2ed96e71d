package configs

import (
	"fmt"
	"net/url"
	"strings"
)

// parseDestination parses the URL of a backend. It accepts what parseBackend does, and
// also tcp, tls and udp URLs with a host and a port.
func parseDestination(text string) (*url.URL, error) {
	scheme, rest, _ := strings.Cut(text, "://")
	if scheme = lower(scheme); scheme != "tcp" && scheme != "tls" && scheme != "udp" {
		return parseBackend(text)
	}
	u, err := url.Parse(text)
	if err != nil || u.Host != rest || u.Port() == "" || !validHostPort(u.Hostname(), u.Port(), false) {
		return nil, fmt.Errorf("%s must have a host and a port and nothing else, as in %s://10.0.0.5:5432", quoteURL(text), scheme)
	}
	return u, nil
}

// parseBackend parses an http or https URL without credentials, query or fragment.
func parseBackend(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || strings.ContainsAny(text, "?#@") ||
		!validHostPort(u.Hostname(), u.Port(), false) || strings.HasSuffix(u.Host, ":") {
		return nil, fmt.Errorf("%s must be a URL such as http://127.0.0.1:8080 or https://backend.example.com/api, without credentials, a query or a fragment", quoteURL(text))
	}
	return u, nil
}

// parseServiceURI parses the URL of a webhook. The error does not include the URL,
// because it may contain a secret.
func parseServiceURI(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || !validHostPort(u.Hostname(), u.Port(), false) {
		return nil, fmt.Errorf("must be an http or https URL, such as https://hooks.example.com/scale")
	}
	return u, nil
}

func validWebURL(text string) bool {
	u, err := url.Parse(text)
	return err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.User == nil && !strings.Contains(text, "#") && validHostPort(u.Hostname(), u.Port(), false)
}

// quoteURL quotes a URL for an error message, or hides it if it may contain a password.
func quoteURL(text string) string {
	if strings.Contains(text, "@") {
		return "the value (hidden because it may contain a password)"
	}
	return quote(text)
}
