package integration

import (
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/internal/testing/longtest"
)

// TestSecretComesLater checks that a document is applied automatically once its missing secret is
// set at any node, even if the primary gets the secret before the others.
func TestSecretComesLater(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, threePlaces, threeRegions())
	c.awaitReachable(t)
	us, eu, jp := c.list[0], c.list[1], c.list[2]
	for i, at := range []*member{us, jp} {
		serial := uint64(i) + 2
		name := []string{"partner", "other"}[i]
		us.files.write(t, "service.yaml", threePlaces+`
backends: [{name: b, url: "http://192.0.2.40", credentials: {header: {x-key: [{secret: `+name+`}]}}}]
`)
		wait(t, "the document is rejected", func() bool {
			r := us.plan(t).Rejected
			return r != nil && strings.Contains(r.Why, `secret "`+name+`" does not exist`)
		})
		must[api.Change](t)(at.Node.Declare.Secrets.SetSecret(t.Context(), name, []byte("one"), operatorTerms()))
		wait(t, "plan at all three", func() bool { return us.seq() == serial && eu.seq() == serial && jp.seq() == serial })
		wait(t, "nothing is rejected or held", func() bool { p := us.plan(t); return p.Rejected == nil && p.Held == nil })
	}
}
