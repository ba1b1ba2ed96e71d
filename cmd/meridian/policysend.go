package main

import (
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/spf13/pflag"

	"meridian/gateway/policy"
)

// policyExternal holds the flags of "policy test" that simulate other servers.
type policyExternal struct{ responses, headers []string }

func (p *policyExternal) addFlags(f *pflag.FlagSet) {
	f.StringArrayVar(&p.responses, "send-response", nil, "response to send-request, as \"[URL-PREFIX] STATUS [BODY or @FILE]\"; STATUS can also be timeout or refused; can be repeated (default \"200 {}\")")
	f.StringArrayVar(&p.headers, "send-response-header", nil, "header of the responses to send-request, as \"Name: value\"; can be repeated")
}

func (p *policyExternal) apply(o *policy.TestOptions) (err error) {
	header := http.Header{}
	for _, text := range p.headers {
		name, value, err := parseHeader(text)
		if err != nil {
			return err
		}
		header.Add(name, value)
	}
	hasDefault := false
	for _, text := range p.responses {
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

// writeExternalRequests writes the requests that policies made to other servers.
func writeExternalRequests(w io.Writer, requests []policy.TestMessage) {
	for i, m := range requests {
		fmt.Fprintf(w, "\nexternal request (%d of %d), simulated response %s\n%s %s\n", i+1, len(requests), m.Status, m.Method, m.URL)
		writeMessage(w, m)
	}
}
