package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"meridian/cmd/meridian/policytest"
	"meridian/gateway/policy"
)

func newPolicy(a *globalFlags) *cobra.Command {
	return group("policy", newPolicyTest(a))
}

func newPolicyTest(a *globalFlags) *cobra.Command {
	t := &policytest.Options{}
	cmd := subcommand("test FILE [URL]", func(cmd *cobra.Command, args []string) error {
		result, err := t.Run(cmd.Context(), cmd.ErrOrStderr(), args)
		if err != nil {
			return err
		}
		if result == nil {
			return exitError(exitRefused)
		}
		return a.show(cmd.OutOrStdout(), result, func(w io.Writer) { writePolicyTest(w, result) })
	})
	addOwnerFlags(cmd, &t.Consumer.Owner)
	f := cmd.Flags()
	f.StringVar(&t.Method, "request", "GET", "HTTP method of the request")
	f.StringArrayVar(&t.Headers, "header", nil, "request header, as \"Name: value\"; can be repeated")
	f.StringVar(&t.Body, "body", "", "request body, or @FILE to read it from a file")
	f.StringVar(&t.Client, "client", "203.0.113.7", "IP address of the client")
	f.StringVar(&t.Region, "region", "West US", "name of the gateway's location, as returned by context.Deployment.Region")
	f.StringVar(&t.Scope, "scope", "api", "scope of the policy: global, workspace, product, api or operation")
	f.StringVar(&t.Template, "url-template", "", "URL template of the operation, such as /orders/{id}")
	f.StringSliceVar(&t.Protocols, "protocols", nil, "protocols that the API accepts: http, https, ws, wss (default all)")
	f.StringSliceVar(&t.BackendResponses, "backend-response", nil, "outcome of each backend request, in order: a status code, \"timeout\" or \"refused\" (default 200)")
	f.StringToStringVar(&t.Variables, "variables", nil, "initial string values of context.Variables, as name=value")
	f.StringToStringVar(&t.Named, "named-value", nil, "named value to substitute for {{name}}, as name=value")
	f.StringToStringVar(&t.Secret, "secret", nil, "like --named-value, but the value is hidden in the trace")
	f.StringToStringVar(&t.Matched, "matched", nil, "values of the URL template's parameters, as name=value")
	f.BoolVar(&t.Unmatched, "unmatched", false, "simulate a request that matches no API or operation; only the on-error section runs")
	f.StringToStringVar(&t.Fragments, "fragment", nil, "policy fragment that the document includes, as ID=FILE")
	f.StringVar(&t.Consumer.Subscription, "subscription", "",
		"name of the request's subscription, as returned by context.Subscription.Id")
	f.StringVar(&t.Consumer.Name, "subscription-display-name", "",
		"value of context.Subscription.Name (default: the value of --subscription)")
	f.StringVar(&t.Consumer.Product, "product", "",
		"name of the request's product, as returned by context.Product.Id and Name")
	f.StringVar(&t.Consumer.KeyError, "key-error", "",
		"simulate a subscription key that is \"missing\" or \"invalid\"; only the on-error section runs")
	f.StringVar(&t.Certificates.Client, "client-certificate", "",
		"PEM file with the certificate chain that the client presents")
	f.StringVar(&t.Certificates.CAs, "client-ca", "",
		"PEM file with the CAs that sign client certificates, like clientAuth.caFile")
	f.StringVar(&t.Certificates.CRLs, "client-crl", "",
		"file with certificate revocation lists, like clientAuth.crlFile")
	f.StringToStringVar(&t.Certificates.Named, "certificate", nil,
		"entry of clientCertificates, as NAME=FILE; the file must include the private key if a policy presents it")
	f.StringArrayVar(&t.External.Responses, "send-response", nil,
		"response to send-request, as \"[URL-PREFIX] STATUS [BODY or @FILE]\"; STATUS can also be timeout or refused; can be repeated (default \"200 {}\")")
	f.StringArrayVar(&t.External.Headers, "send-response-header", nil,
		"header of the responses to send-request, as \"Name: value\"; can be repeated")
	return cmd
}

// writePolicyTest writes the trace, the backend requests and the response.
func writePolicyTest(w io.Writer, r *policy.TestResult) {
	printIfSet(w, "no operation matches the request: %s\n", r.NotFound)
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
	writeRequests(w, "external request", "simulated response", r.External)
	writeRequests(w, "sent", "backend response", r.Sent)
	if len(r.Sent) == 0 {
		fmt.Fprintln(w, "\nnothing was sent to the backend")
	}
	fmt.Fprintf(w, "\nresponse\n%s\n", r.Response.Status)
	writeMessage(w, r.Response)
}

func writeMessage(w io.Writer, m policy.TestMessage) {
	printIfSet(w, "backend: %s\n", m.Backend)
	printIfSet(w, "client certificate: %s\n", m.Certificate)
	printIfSet(w, "Host: %s\n", m.Host)
	for _, name := range slices.Sorted(maps.Keys(m.Header)) {
		for _, value := range m.Header[name] {
			fmt.Fprintf(w, "%s: %s\n", name, value)
		}
	}
	printIfSet(w, "\n%s\n", m.Body)
}

// writeRequests writes the requests that policies made, under the given headings.
func writeRequests(w io.Writer, request, response string, all []policy.TestMessage) {
	for i, m := range all {
		fmt.Fprintf(w, "\n%s (%d of %d), %s %s\n%s %s\n", request, i+1, len(all), response, m.Status, m.Method, m.URL)
		writeMessage(w, m)
	}
}
