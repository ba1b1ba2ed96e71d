package main

import (
	"strings"
	"testing"
)

func TestNoCNAMEForAnApex(t *testing.T) {
	for apex, hosts := range map[bool]string{
		true:  "example.com Example.NET. example.co.uk corp.example.com shop.internal",
		false: "www.example.com www.example.co.uk *.example.com *.internal orp.example.com a.corp.example.com",
	} {
		for host := range strings.FieldsSeq(hosts) {
			if got := hostRecord(host, "www.gtm.corp.example.com", "gtm.Corp.example.com."); (got[0] == ';') != apex {
				t.Errorf("%s: got %q, want a comment: %v", host, got, apex)
			}
		}
	}
}
