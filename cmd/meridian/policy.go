package main

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"meridian/gateway/policy"
	"meridian/internal/text/textfile"
)

func newPolicy(a *globalFlags) *cobra.Command {
	cmd := &cobra.Command{Use: "policy"}
	cmd.AddCommand(newPolicyTest(a))
	return cmd
}

// policyTest holds the flags of "policy test".
type policyTest struct {
	method, body, region      string
	scope, client, template   string
	headers, backendResponses []string
	protocols                 []string
	variables, named, secret  map[string]string
	matched, fragments        map[string]string
	consumer                  policyConsumer
	unmatched                 bool
	certificates              policyCertificates
	external                  policyExternal
}

func newPolicyTest(a *globalFlags) *cobra.Command {
	t := &policyTest{}
	cmd := &cobra.Command{
		Use:  "test FILE [URL]",
		Args: cobra.RangeArgs(1, 2),
		RunE: func(cmd *cobra.Command, args []string) error { return t.run(cmd, a, args) },
	}
	t.consumer.addFlags(cmd)
	f := cmd.Flags()
	f.StringVar(&t.method, "request", "GET", "HTTP method of the request")
	f.StringArrayVar(&t.headers, "header", nil, "request header, as \"Name: value\"; can be repeated")
	f.StringVar(&t.body, "body", "", "request body, or @FILE to read it from a file")
	f.StringVar(&t.client, "client", "203.0.113.7", "IP address of the client")
	f.StringVar(&t.region, "region", "West US", "name of the gateway's location, as returned by context.Deployment.Region")
	f.StringVar(&t.scope, "scope", "api", "scope of the policy: global, workspace, product, api or operation")
	f.StringVar(&t.template, "url-template", "", "URL template of the operation, such as /orders/{id}")
	f.StringSliceVar(&t.protocols, "protocols", nil, "protocols that the API accepts: http, https, ws, wss (default all)")
	f.StringSliceVar(&t.backendResponses, "backend-response", nil, "outcome of each backend request, in order: a status code, \"timeout\" or \"refused\" (default 200)")
	f.StringToStringVar(&t.variables, "variables", nil, "initial string values of context.Variables, as name=value")
	f.StringToStringVar(&t.named, "named-value", nil, "named value to substitute for {{name}}, as name=value")
	f.StringToStringVar(&t.secret, "secret", nil, "like --named-value, but the value is hidden in the trace")
	f.StringToStringVar(&t.matched, "matched", nil, "values of the URL template's parameters, as name=value")
	f.BoolVar(&t.unmatched, "unmatched", false, "simulate a request that matches no API or operation; only the on-error section runs")
	f.StringToStringVar(&t.fragments, "fragment", nil, "policy fragment that the document includes, as ID=FILE")
	t.certificates.addFlags(f)
	t.external.addFlags(f)
	return cmd
}

func (t *policyTest) run(cmd *cobra.Command, a *globalFlags, args []string) error {
	o, err := t.options(args)
	if err != nil {
		return err
	}
	if err := t.external.apply(&o); err != nil {
		return err
	}
	result, problems, err := policy.Test(cmd.Context(), o)
	for _, p := range problems {
		fmt.Fprintln(cmd.ErrOrStderr(), p)
	}
	if err != nil {
		return err
	}
	if result == nil {
		return exitError(exitRefused)
	}
	return a.show(cmd.OutOrStdout(), result, func(w io.Writer) { writePolicyTest(w, result) })
}

// options builds the test options from the flags and the files that they refer to.
func (t *policyTest) options(args []string) (o policy.TestOptions, err error) {
	if o.Scope, err = policy.ParseScope(t.scope); err != nil {
		return o, err
	}
	if o.Consumer, err = t.consumer.consumer(); err != nil {
		return o, err
	}
	if o.Document, err = readPolicy(args[0]); err != nil {
		return o, err
	}
	if o.Client, err = netip.ParseAddr(t.client); err != nil {
		return o, fmt.Errorf("invalid client %q: must be an IP address", t.client)
	}
	if o.Request, err = t.request(args[1:]); err != nil {
		return o, err
	}
	for _, p := range t.protocols {
		if !slices.Contains([]string{"http", "https", "ws", "wss"}, p) {
			return o, fmt.Errorf("invalid protocol %q: must be http, https, ws or wss", p)
		}
	}
	policy.Arrive(o.Request, o.Client, policy.TestID, false)
	o.Region, o.Template, o.Answers, o.Protocols = t.region, t.template, t.backendResponses, t.protocols
	o.Variables, o.Matched, o.Unmatched = t.variables, t.matched, t.unmatched
	o.Options.NamedValues = map[string]string{}
	maps.Copy(o.Options.NamedValues, t.named)
	maps.Copy(o.Options.NamedValues, t.secret)
	o.Options.Secret = func(name string) bool { _, is := t.secret[name]; return is }
	o.Options.Fragments = map[string]policy.Document{}
	for id, file := range t.fragments {
		if o.Options.Fragments[id], err = readPolicy(file); err != nil {
			return o, err
		}
	}
	err = t.certificates.apply(&o)
	return o, err
}

// request builds the HTTP request to test.
func (t *policyTest) request(args []string) (*http.Request, error) {
	target := "http://gateway.example.com/"
	if len(args) == 1 {
		target = args[0]
	}
	body, err := bodyArgument(t.body)
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequest(strings.ToUpper(t.method), target, strings.NewReader(body))
	if err != nil {
		return nil, fmt.Errorf("building the request: %w", err)
	}
	for _, text := range t.headers {
		name, value, err := parseHeader(text)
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

// writePolicyTest writes the trace, the backend requests and the response.
func writePolicyTest(w io.Writer, r *policy.TestResult) {
	if r.NotFound != "" {
		fmt.Fprintf(w, "no operation matches the request: %s\n", r.NotFound)
	}
	last := ""
	for _, e := range r.Trace {
		if e.Section != last {
			fmt.Fprintf(w, "%s\n", e.Section)
			last = e.Section
		}
		fmt.Fprintf(w, "  %s%s", strings.Repeat("  ", e.Depth), e.Element)
		if e.Line > 0 {
			fmt.Fprintf(w, " (%s:%d:%d)", e.File, e.Line, e.Column)
		}
		fmt.Fprintf(w, ": %s\n", e.Message)
		for _, v := range e.Values {
			fmt.Fprintf(w, "  %s  %s = %q\n", strings.Repeat("  ", e.Depth), v.Name, v.Value)
		}
	}
	writeExternalRequests(w, r.External)
	for i, m := range r.Sent {
		fmt.Fprintf(w, "\nsent (%d of %d), backend response %s\n%s %s\n", i+1, len(r.Sent), m.Status, m.Method, m.URL)
		writeMessage(w, m)
	}
	if len(r.Sent) == 0 {
		fmt.Fprintln(w, "\nnothing was sent to the backend")
	}
	fmt.Fprintf(w, "\nresponse\n%s\n", r.Response.Status)
	writeMessage(w, r.Response)
}

func writeMessage(w io.Writer, m policy.TestMessage) {
	if m.Backend != "" {
		fmt.Fprintf(w, "backend: %s\n", m.Backend)
	}
	if m.Certificate != "" {
		fmt.Fprintf(w, "client certificate: %s\n", m.Certificate)
	}
	if m.Host != "" {
		fmt.Fprintf(w, "Host: %s\n", m.Host)
	}
	for _, name := range slices.Sorted(maps.Keys(m.Header)) {
		for _, value := range m.Header[name] {
			fmt.Fprintf(w, "%s: %s\n", name, value)
		}
	}
	if m.Body != "" {
		fmt.Fprintf(w, "\n%s\n", m.Body)
	}
}
