package main

import (
	"strings"
	"testing"
)

const apiPolicy = `<policies>
  <inbound>
    <include-fragment fragment-id="who" />
    <choose>
      <when condition="@("West US".Equals(context.Deployment.Region, StringComparison.OrdinalIgnoreCase))">
        <set-backend-service base-url="http://us.example.com/api" />
      </when>
    </choose>
    <set-header name="X-Key"><value>{{key}}</value></set-header>
    <set-header name="X-Plain"><value>{{plain}}</value></set-header>
  </inbound>
  <backend>
    <retry condition="@(context.Response == null || context.Response.StatusCode >= 500)" count="3" interval="2">
      <forward-request buffer-request-body="true" />
    </retry>
  </backend>
</policies>
`

// TestPolicyTest checks that a policy runs offline and prints its trace.
func TestPolicyTest(t *testing.T) {
	dir := t.TempDir()
	file := write(t, dir, "api.xml", apiPolicy)
	who := write(t, dir, "who.xml", `<fragment><set-header name="X-Who"><value>@(context.Request.IpAddress + (string)context.Variables["v"])</value></set-header></fragment>`)
	bad := write(t, dir, "bad.xml", "<policies>\n  <inbound>\n    <validate-jwt />\n    <set-method>@(context.Nothing)</set-method>\n  </inbound>\n</policies>\n")
	told := write(t, dir, "told.xml", `<policies><inbound><set-header name="X-Told"><value>@{
		var h = context.Request.Headers;
		return string.Join(" ", h["Host"][0], context.Request.OriginalUrl.Host, h.GetValueOrDefault("X-Forwarded-For", ""), h.GetValueOrDefault("X-Forwarded-Proto", ""), h.GetValueOrDefault("X-Request-Id", ""), context.Request.IpAddress);
	}</value></set-header></inbound><on-error><trace source="a">failed</trace></on-error></policies>`)
	flags := []string{"--fragment", "who=" + who, "--secret", "key=hunter22", "--named-value", "plain=text", "--variables", "v=!"}
	for _, tt := range []struct {
		args []string
		code int
		out  []string
		errs []string
	}{
		{
			append([]string{file, "--request", "POST", "https://gw.example.com/a?b=1", "--body", "hello", "--backend-response", "refused,503,201"}, flags...), exitOK,
			[]string{
				"choose (" + file + ":4:5): when 1 of 1", "condition = \"true\"",
				"sent (3 of 3), backend response 201\nPOST http://us.example.com/api/a?b=1\nCdn-Loop: meridian\nContent-Length: 5\nForwarded: for=\"203.0.113.7\";host=\"gw.example.com\";proto=https\nX-Forwarded-For: 203.0.113.7\nX-Forwarded-Host: gw.example.com\nX-Forwarded-Proto: https\nX-Key: ***\nX-Plain: text\nX-Request-Id: 00000000-0000-0000-0000-000000000000\nX-Who: 203.0.113.7!\n\nhello\n",
				"response\n201 Created\n", "retrying in 2s",
			},
			nil,
		},
		{append([]string{file, "--region", "East Asia", "-o", "json", "--query", "sent[0].url"}, flags...), exitOK, []string{"\"/\"\n"}, nil},
		{append([]string{file, "--body", "@" + who, "--request", "PUT", "--query", "sent[0].body"}, flags...), exitOK, []string{"fragment"}, nil},
		{
			[]string{told, "--request", "GET", "http://gw.example.com/a", "--header", "X-Forwarded-For: 192.0.2.1, 10.0.0.1", "--header", "x-forwarded-proto: https", "--header", "host: shop.example.com", "--header", "X-Request-Id: mine"},
			exitOK,
			[]string{"X-Told: shop.example.com shop.example.com 192.0.2.1, 10.0.0.1 https mine 203.0.113.7\n", "X-Forwarded-Host: shop.example.com\n"},
			nil,
		},
		{
			[]string{told, "--protocols", "https,wss", "--request", "GET", "http://gw.example.com/a"},
			exitOK,
			[]string{"no operation matches the request: the API accepts https, wss, not http\n", "on-error\n", "nothing was sent", "404 Not Found\n"},
			nil,
		},
		{[]string{told, "--protocols", "https,wss", "--request", "GET", "https://gw.example.com/a"}, exitOK, []string{"sent (1 of 1)"}, nil},
		{[]string{told, "--protocols", "ftp"}, exitRefused, nil, []string{`protocol "ftp": must be http, https, ws or wss`}},
		{[]string{bad}, exitRefused, nil, []string{bad + ":3:5: inbound/validate-jwt[1]: <validate-jwt> must have exactly one of header-name", bad + ":4:27: inbound/set-method[1]: IContext has no member Nothing"}},
		{append([]string{file, "--backend-response", "900"}, flags...), exitRefused, nil, []string{`backend response "900" must be a status from 200 to 599, timeout or refused`}},
		{append([]string{file, "--scope", "all"}, flags...), exitRefused, nil, []string{`scope "all" must be global, workspace, product, api or operation`}},
		{append([]string{file, "--header", "nothing"}, flags...), exitRefused, nil, []string{`header "nothing": must be "Name: value"`}},
		{append([]string{file, "--client", "me"}, flags...), exitRefused, nil, []string{`client "me": must be an IP address`}},
		{append([]string{file, "--request", "GET", "nowhere"}, flags...), exitRefused, nil, []string{"absolute URL"}},
		{[]string{dir + "/none.xml"}, exitRefused, nil, []string{"reading the policy: "}},
		{nil, exitRefused, nil, []string{"an argument is missing"}},
	} {
		code, out, errs := lineOf(append([]string{"policy", "test"}, tt.args...)...)
		if code != tt.code || (len(tt.errs) == 0) != (errs == "") {
			t.Errorf("%v: got exit %d, %q, %q; want %d", tt.args, code, out, errs, tt.code)
		}
		for _, want := range tt.out {
			if !strings.Contains(out, want) {
				t.Errorf("%v: got %s\nwant %q", tt.args, out, want)
			}
		}
		for _, want := range tt.errs {
			if !strings.Contains(errs, want) {
				t.Errorf("%v: got %q; want %q", tt.args, errs, want)
			}
		}
		if strings.Contains(out, "hunter22") {
			t.Errorf("%v: got the secret; want it masked: %s", tt.args, out)
		}
	}
}

func TestPolicyTestSimulatesExternalCalls(t *testing.T) {
	file := write(t, t.TempDir(), "api.xml", `<inbound>
  <retry condition="@(context.Variables["v"] == null)" count="3" interval="1">
    <send-request response-variable-name="v" ignore-error="true">
      <set-url>https://auth.test/check?key={{key}}</set-url>
      <authentication-managed-identity resource="api://auth" />
    </send-request>
  </retry>
  <log-to-eventhub logger-id="audit">checked</log-to-eventhub>
  <return-response response-variable-name="v" />
</inbound>`)
	code, out, errs := lineOf("policy", "test", file, "--secret", "key=hunter22", "--send-response-header", "X-A: b",
		"--send-response", "https://other.test/ 500", "--send-response", "https://auth.test/ timeout", "--send-response", "https://auth.test/ 403 not you")
	for _, want := range []string{
		"external request (2 of 2), simulated response 403\nGET https://auth.test/check?key=***\nAuthorization: Bearer simulated-token\n",
		"logger audit (not sent)", "403 Forbidden\nX-A: b\n\nnot you\n",
	} {
		if code != exitOK || !strings.Contains(out, want) || strings.Contains(out, "hunter22") {
			t.Errorf("got exit %d, %s%s\nwant %q and no secret", code, out, errs, want)
		}
	}
	if code, _, errs := lineOf("policy", "test", file, "--send-response", "ok"); code == exitOK || !strings.Contains(errs, "must be a status") {
		t.Errorf("got exit %d, %q; want an error about the status", code, errs)
	}
}
