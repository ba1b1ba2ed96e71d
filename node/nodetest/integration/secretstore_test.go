package integration

import (
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/internal/testing/longtest"
)

// TestSecrets checks that secrets and tokens reach all nodes, including one that was down, survive
// a restart, and can be deleted.
func TestSecrets(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, threePlaces, threeRegions()[:2])
	c.awaitReachable(t)
	us, eu := c.list[0], c.list[1]
	out := must[api.Change](t)(us.Node.Declare.Secrets.SetSecret(t.Context(), "backend-key", []byte("hush"), operatorTerms()))
	if out.Durable != 2 || len(out.Applied) != 2 {
		t.Errorf("got %+v, want it on two disks", out)
	}
	here, there := must[[]api.Secret](t)(us.Node.Declare.Secrets.Secrets(t.Context())), must[[]api.Secret](t)(eu.Node.Declare.Secrets.Secrets(t.Context()))
	if len(here) != 1 || len(there) != 1 || here[0].Fingerprint != there[0].Fingerprint || here[0].Version != 1 || strings.Contains(here[0].Fingerprint, "hush") {
		t.Errorf("got %+v and %+v", here, there)
	}
	must[api.Change](t)(eu.Node.Declare.Secrets.SetSecret(t.Context(), "backend-key", nil, operatorTerms()))
	if rotated := must[[]api.Secret](t)(us.Node.Declare.Secrets.Secrets(t.Context())); rotated[0].Version != 2 || rotated[0].Fingerprint == here[0].Fingerprint {
		t.Errorf("rotated: got %+v", rotated)
	}
	clear, _, err := us.Node.Declare.Secrets.AddToken(t.Context(), api.Token{Name: "ci", Role: "operator"}, operatorTerms())
	if err != nil {
		t.Fatal(err)
	}
	_, _, err = eu.Node.Declare.Secrets.AddToken(t.Context(), api.Token{Name: "ci", Role: "viewer"}, operatorTerms())
	wantRefusal(t, "a name that is taken", err, api.Conflict, "ci")
	p, err := eu.Node.Declare.Secrets.Authenticate(t.Context(), clear)
	if err != nil || p.Name != "ci" || p.Role != api.Operator {
		t.Errorf("the token at the other node: got %+v, %v", p, err)
	}
	c.down(t, eu)
	must[api.Change](t)(us.Node.Declare.Secrets.DeleteToken(t.Context(), "ci", operatorTerms()))
	c.up(t, eu)
	wait(t, "the token being gone", func() bool {
		_, err := eu.Node.Declare.Secrets.Authenticate(t.Context(), clear)
		return kindOf(err) == api.Unauthorized
	})
	if got := must[[]api.Secret](t)(eu.Node.Declare.Secrets.Secrets(t.Context())); len(got) != 1 || got[0].Version != 2 {
		t.Errorf("after a restart: got %+v", got)
	}
	must[api.Change](t)(us.Node.Declare.Secrets.DeleteSecret(t.Context(), "backend-key", operatorTerms()))
	if got := must[[]api.Secret](t)(us.Node.Declare.Secrets.Secrets(t.Context())); len(got) != 0 {
		t.Errorf("deleted: got %+v", got)
	}
	_, err = us.Node.Declare.Secrets.DeleteSecret(t.Context(), "backend-key", operatorTerms())
	wantRefusal(t, "deleted again", err, api.NotFound, "backend-key")
}

// TestGossipKeys installs, activates and removes gossip keys on all nodes. Nothing changes while a
// node is down.
func TestGossipKeys(t *testing.T) {
	t.Parallel()
	c := startRegions(t, threePlaces, threeRegions()[:2])
	c.awaitReachable(t)
	us, eu := c.list[0], c.list[1]
	before := us.Base.Members.Cluster().Keys().Fingerprints()
	signature := us.Base.GossipKeys.Sign("probe")
	if !eu.Base.GossipKeys.Verify("probe", signature) || eu.Base.GossipKeys.Verify("other", signature) {
		t.Error("the signature of another node must be valid for its text only")
	}
	out := must[api.Change](t)(eu.Node.API.Views.ChangeKeys(t.Context(), api.KeyOrder{Do: "rotate"}, operatorTerms()))
	for _, r := range c.list {
		if got := r.Base.Members.Cluster().Keys().Fingerprints(); len(got) != 1 || got[0] == before[0] {
			t.Errorf("%s: got keys %v, want a new one in place of %v", r.name, got, before)
		}
	}
	if len(out.Notes) != 1 {
		t.Errorf("got notes %v, want what to put into the key files", out.Notes)
	}
	key := []byte("0123456789abcdef")
	must[api.Change](t)(us.Node.API.Views.ChangeKeys(t.Context(), api.KeyOrder{Do: "add", Key: key}, operatorTerms()))
	if eu.Base.GossipKeys.Verify("probe", signature) || !eu.Base.GossipKeys.Verify("probe", us.Base.GossipKeys.Sign("probe")) {
		t.Error("after the rotation, only new signatures must be valid")
	}
	_, err := us.Node.API.Views.ChangeKeys(t.Context(), api.KeyOrder{Do: "use", Fingerprint: before[0]}, operatorTerms())
	wantRefusal(t, "a key nobody has", err, api.Conflict, "does not have it")
	_, err = us.Node.API.Views.ChangeKeys(t.Context(), api.KeyOrder{Do: "remove", Fingerprint: us.Base.Members.Cluster().Keys().Fingerprints()[0]}, operatorTerms())
	wantRefusal(t, "removing the key in use", err, api.Conflict, "is using it")
	c.down(t, eu)
	wait(t, "us-1 to see that eu-1 has left", func() bool { return len(us.Base.Members.Reachable()) == 0 })
	for _, do := range []string{"add", "rotate", "use"} {
		_, err = us.Node.API.Views.ChangeKeys(t.Context(), api.KeyOrder{Do: do, Fingerprint: cluster.Fingerprint(key)}, operatorTerms())
		wantRefusal(t, do+" with a node down", err, api.Conflict, "eu-1")
	}
	if got := us.Base.Members.Cluster().Keys().Fingerprints(); len(got) != 2 || got[1] != cluster.Fingerprint(key) {
		t.Errorf("got keys %v, want the two there were", got)
	}
	if _, listed := us.Serve.Router.NodeID("eu-1"); !listed {
		t.Error("eu-1 is not listed though nobody has forgotten it")
	}
	must[api.Change](t)(us.Node.API.Views.ForgetNode(t.Context(), "eu-1", operatorTerms()))
	wait(t, "nothing follows from the forgotten node", func() bool {
		_, listed := us.Serve.Router.NodeID("eu-1")
		return !listed
	})
	must[api.Change](t)(us.Node.API.Views.ChangeKeys(t.Context(), api.KeyOrder{Do: "use", Fingerprint: cluster.Fingerprint(key)}, operatorTerms()))
	if got := us.Base.Members.Cluster().Keys().Fingerprints(); got[0] != cluster.Fingerprint(key) {
		t.Errorf("without the node that was forgotten: got %v", got)
	}
}
