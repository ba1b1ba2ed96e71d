package integration

import (
	"testing"

	"meridian/admin/api"
	"meridian/internal/testing/longtest"
)

// Credentials that were revoked at a discarded node stay revoked when a node returns that
// has missed the revocation.
func TestDiscardKeepsRevocations(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, threePlaces, threeRegions())
	c.awaitReachable(t)
	us, discarded, absent, ctx := c.list[0], c.list[1], c.list[2], t.Context()
	request := api.NewSubscription{Name: "s", Scope: "/apis"}
	create := func() (key, token string) {
		token, _, err := us.Declare.Secrets.AddToken(ctx, api.Token{Name: "t", Role: "admin"}, operatorTerms())
		if err != nil {
			t.Fatal(err)
		}
		return must[api.SubscriptionKeys](t)(us.Declare.Subscriptions.CreateSubscription(ctx, request, operatorTerms())).PrimaryKey, token
	}
	key, token := create()
	await := func(what string, valid bool, nodes ...*member) {
		for _, r := range nodes {
			wait(t, what+" at "+r.name, func() bool {
				s, _ := r.Declare.Subscriptions.Index().Find(key)
				_, err := r.Declare.Secrets.Authenticate(ctx, token)
				return (s != nil) == valid && (err == nil) == valid
			})
		}
	}
	await("the credentials", true, c.list...)
	c.down(t, absent)
	terms := operatorTerms()
	terms.Wait = api.WaitNone
	must[api.Change](t)(discarded.Declare.Subscriptions.DeleteSubscription(ctx, "s", terms))
	must[api.Change](t)(discarded.Declare.Secrets.DeleteToken(ctx, "t", terms))
	await("the revocations", false, us)
	id := discarded.Base.Members.ID()
	c.down(t, discarded)
	records, _ := us.Base.Records.WrittenBy(ctx, id)
	if _, err := us.Base.Records.Discard(ctx, id, records, api.Change{}, nil); err != nil {
		t.Fatal(err)
	}
	c.up(t, absent)
	await("the revocations after the discard", false, absent, us)
	key, token = create()
	await("new credentials with the same names", true, absent, us)
}

// A node that has missed the discarded version of an override or a secret does not bring
// back the earlier one.
func TestDiscardSupersedesEarlierVersions(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, threePlaces, threeRegions())
	c.awaitReachable(t)
	us, discarded, absent, ctx := c.list[0], c.list[1], c.list[2], t.Context()
	us.mustSetDisabled(t, "westus2", true)
	must[api.Change](t)(us.Declare.Secrets.SetSecret(ctx, "db", []byte("leaked"), operatorTerms()))
	c.down(t, absent)
	discarded.mustSetDisabled(t, "westus2", false)
	must[api.Change](t)(discarded.Declare.Secrets.SetSecret(ctx, "db", []byte("rotated"), operatorTerms()))
	id := discarded.Base.Members.ID()
	c.down(t, discarded)
	records, _ := us.Base.Records.WrittenBy(ctx, id)
	if _, err := us.Base.Records.Discard(ctx, id, records, api.Change{}, nil); err != nil {
		t.Fatal(err)
	}
	c.up(t, absent)
	for _, r := range []*member{absent, us} {
		wait(t, "the reset and the deletion at "+r.name, func() bool {
			return !r.State.Publisher.Load().Assess("westus2").OutOfService() && len(must[[]api.Secret](t)(r.Declare.Secrets.Secrets(ctx))) == 0
		})
	}
}
