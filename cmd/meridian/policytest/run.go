package policytest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/gateway/policy"
	"meridian/gateway/policy/subscription"
	"meridian/internal/text/textfile"
)

// Options holds the values of the flags of "policy test".
type Options struct {
	Method, Body, Region      string
	Scope, Client, Template   string
	Headers, BackendResponses []string
	Protocols                 []string
	Variables, Named, Secret  map[string]string
	Matched, Fragments        map[string]string
	Unmatched                 bool
	Consumer                  Consumer
	Certificates              Certificates
	External                  External
}

// Run runs a policy. args holds its file, and optionally the URL of the request. Problems in the policy
// are written to w, and the result is nil if they keep it from running.
func (t *Options) Run(ctx context.Context, w io.Writer, args []string) (*policy.TestResult, error) {
	o, err := t.options(args)
	if err != nil {
		return nil, err
	}
	if err := t.External.apply(&o); err != nil {
		return nil, err
	}
	result, problems, err := policy.Test(ctx, o)
	for _, p := range problems {
		fmt.Fprintln(w, p)
	}
	return result, err
}

// options builds the test options from the flags and the files that they refer to.
func (t *Options) options(args []string) (o policy.TestOptions, err error) {
	if o.Scope, err = policy.ParseScope(t.Scope); err != nil {
		return o, err
	}
	if o.Consumer, err = t.Consumer.consumer(); err != nil {
		return o, err
	}
	if o.Document, err = readPolicy(args[0]); err != nil {
		return o, err
	}
	if o.Client, err = netip.ParseAddr(t.Client); err != nil {
		return o, fmt.Errorf("invalid client %q: must be an IP address", t.Client)
	}
	if o.Request, err = t.request(args[1:]); err != nil {
		return o, err
	}
	for _, p := range t.Protocols {
		if !slices.Contains([]string{"http", "https", "ws", "wss"}, p) {
			return o, fmt.Errorf("invalid protocol %q: must be http, https, ws or wss", p)
		}
	}
	policy.Arrive(o.Request, o.Client, policy.TestID)
	o.Region, o.Template, o.Answers, o.Protocols = t.Region, t.Template, t.BackendResponses, t.Protocols
	o.Variables, o.Matched, o.Unmatched = t.Variables, t.Matched, t.Unmatched
	o.Options.NamedValues = map[string]string{}
	maps.Copy(o.Options.NamedValues, t.Named)
	maps.Copy(o.Options.NamedValues, t.Secret)
	o.Options.Secret = func(name string) bool { _, is := t.Secret[name]; return is }
	o.Options.Fragments = map[string]policy.Document{}
	for id, file := range t.Fragments {
		if o.Options.Fragments[id], err = readPolicy(file); err != nil {
			return o, err
		}
	}
	err = t.Certificates.apply(&o)
	return o, err
}

// request builds the HTTP request to test.
func (t *Options) request(args []string) (*http.Request, error) {
	target := "http://gateway.example.com/"
	if len(args) == 1 {
		target = args[0]
	}
	body, err := bodyArgument(t.Body)
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequest(strings.ToUpper(t.Method), target, strings.NewReader(body))
	if err != nil {
		return nil, fmt.Errorf("building the request: %w", err)
	}
	for _, text := range t.Headers {
		name, value, err := ParseHeader(text)
		if err != nil {
			return nil, err
		}
		policy.AddField(req, name, value)
	}
	return req, nil
}

// bodyArgument returns text, or the contents of the file that it names as @FILE.
func bodyArgument(text string) (string, error) {
	file, is := strings.CutPrefix(text, "@")
	if !is {
		return text, nil
	}
	data, err := os.ReadFile(file)
	if err != nil {
		return "", fmt.Errorf("reading the body: %w", err)
	}
	return string(data), nil
}

// readPolicy reads a policy document.
func readPolicy(name string) (policy.Document, error) {
	text, err := textfile.ReadGiven(name, policy.MaxText)
	if err != nil {
		return policy.Document{}, fmt.Errorf("reading the policy: %w", err)
	}
	return policy.Document{Name: name, Text: text}, nil
}

// ParseHeader parses "Name: value".
func ParseHeader(text string) (name, value string, err error) {
	name, value, found := strings.Cut(text, ":")
	name, value = strings.TrimSpace(name), strings.TrimSpace(value)
	if !found || name == "" {
		return "", "", fmt.Errorf("invalid header %q: must be \"Name: value\"", text)
	}
	return name, value, nil
}

// Consumer holds the flags of "policy test" that describe the caller.
type Consumer struct {
	Subscription, Name, Product, KeyError string
	Owner                                 api.SubscriptionOwner
}

func (c *Consumer) consumer() (policy.TestConsumer, error) {
	reason, known := map[string]string{"": "", "missing": policy.ReasonKeyNotFound, "invalid": policy.ReasonKeyInvalid}[c.KeyError]
	out := policy.TestConsumer{Product: c.Product, KeyError: reason}
	switch {
	case !known:
		return out, fmt.Errorf("invalid --key-error %q: must be missing or invalid", c.KeyError)
	case reason != "" && c.Subscription+c.Product != "":
		return out, errors.New("--key-error cannot be combined with --subscription or --product")
	case c.Subscription != "":
		out.Subscription = &subscription.Subscription{Name: c.Subscription, Created: time.Now().UTC()}
		out.Subscription.Details.Value = subscription.Details{DisplayName: c.Name, Owner: subscription.Owner(c.Owner)}
		out.Subscription.Secondary.Value = subscription.HashOf(c.Subscription)
	case c.Owner.ID+c.Name != "":
		return out, errors.New("--owner and --subscription-display-name require --subscription")
	}
	return out, CheckOwner(c.Owner)
}

// CheckOwner rejects the details of an owner who has no ID.
func CheckOwner(o api.SubscriptionOwner) error {
	if o.ID == "" && (o.Email+o.FirstName+o.LastName+o.Note != "" || len(o.Groups) > 0) {
		return errors.New("the --owner-* flags require --owner")
	}
	return nil
}

// External holds the flags of "policy test" that simulate other servers.
type External struct{ Responses, Headers []string }

func (p *External) apply(o *policy.TestOptions) (err error) {
	header := http.Header{}
	for _, text := range p.Headers {
		name, value, err := ParseHeader(text)
		if err != nil {
			return err
		}
		header.Add(name, value)
	}
	hasDefault := false
	for _, text := range p.Responses {
		s := policy.SimulatedResponse{Header: header}
		if strings.HasPrefix(text, "http") {
			s.URL, text, _ = strings.Cut(text, " ")
		}
		s.Status, text, _ = strings.Cut(text, " ")
		if err := s.Validate(); err != nil {
			return fmt.Errorf("invalid --send-response: %w", err)
		}
		if s.Body, err = bodyArgument(text); err != nil {
			return err
		}
		o.External, hasDefault = append(o.External, s), hasDefault || s.URL == ""
	}
	if !hasDefault {
		o.External = append(o.External, policy.SimulatedResponse{Status: "200", Header: header, Body: "{}"})
	}
	return nil
}
