package integration

import (
	"fmt"
	"strings"
	"testing"

	"meridian/admin/api"
)

func startWriters(t *testing.T, document string) *writersRun {
	t.Helper()
	r := &writersRun{T: t, dir: newNodeDir(t, document)}
	r.node = r.dir.start(t, nil)
	return r
}

// deploy applies a document as alice. With a team, it is that team's file.
func (r *writersRun) deploy(source, team string, v objectValues) (api.Change, error) {
	return r.plans().Editor.PutPlan(r.Context(), api.Bundle{Name: source, Document: v.document(team)}, "", operatorTerms())
}

func (r *writersRun) setAsBob(kind, name, key string, value int) {
	r.Helper()
	terms := operatorTerms()
	terms.By = "bob"
	c := api.ResourceChange{Action: api.ActionUpdate, Kind: kind, Name: name, Set: []api.Assignment{{Key: key, Value: value}}}
	must[api.Change](r.T)(r.plans().Editor.EditResources(r.Context(), api.ResourceEdit{Changes: []api.ResourceChange{c}}, terms))
}

func (r *writersRun) undoLatest() {
	r.Helper()
	must[api.Change](r.T)(r.plans().Editor.RollbackPlan(r.Context(), api.PreviousPlan, operatorTerms()))
}

func (r *writersRun) want(what string, want objectValues) {
	r.Helper()
	if got := r.active(); got.differences(want) != nil {
		r.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func TestRemovingAProfileWithTheEndpointOfAnother(t *testing.T) {
	t.Parallel()
	r := startWriters(t, objectValues{}.document(""))
	must[api.Change](t)(r.deploy("git.yaml", "", objectValues{"profile/p0": 1}))
	r.setAsBob("endpoint", "p0/a", "weight", 77)
	_, err := r.deploy("git.yaml", "", objectValues{})
	wantRefusal(t, "the removal", err, api.Conflict, "profile/p0 was changed by bob")
}

func TestFirstDocumentWithOneOfTwoHotfixes(t *testing.T) {
	t.Parallel()
	r := startWriters(t, objectValues{"profile/p0": 1, "profile/p1": 1}.document(""))
	r.setAsBob("profile", "p0", "ttl", 5)
	r.setAsBob("profile", "p1", "ttl", 2)
	_, err := r.deploy("git.yaml", "", objectValues{"profile/p0": 3, "profile/p1": 2})
	wantRefusal(t, "the document", err, api.Conflict, "profile/p0 was changed by bob")
}

func TestFirstDocumentFromAnOlderCopy(t *testing.T) {
	t.Parallel()
	first := objectValues{"profile/p0": 1}
	r := startWriters(t, first.document(""))
	r.apply(&documentWriter{"file", "", first, objectValues{"profile/p0": 30}}, first)
	older := strings.ReplaceAll(first.document(""), "name: p0,", "name: p0, profileStatus: Enabled,")
	_, err := r.plans().Editor.PutPlan(t.Context(), api.Bundle{Name: "git.yaml", Document: older}, "", operatorTerms())
	wantRefusal(t, "another key of the edited profile", err, api.Conflict, "profile/p0 was changed")
}

func TestEditAfterAnUndoOfAnUndo(t *testing.T) {
	t.Parallel()
	r := startWriters(t, objectValues{"profile/p0": 1}.document(""))
	must[api.Change](t)(r.deploy("git.yaml", "", objectValues{"profile/p0": 1}))
	r.setAsBob("profile", "p0", "ttl", 9)
	r.undoLatest()
	must[api.Change](t)(r.plans().Editor.UndoChange(t.Context(), r.history()[0].Version.Text, operatorTerms()))
	_, err := r.deploy("git.yaml", "", objectValues{"profile/p0": 3})
	wantRefusal(t, "the edit", err, api.Conflict, "profile/p0")
}

func TestAdviceAfterAnUndoneAddition(t *testing.T) {
	t.Parallel()
	r := startWriters(t, objectValues{}.document(""))
	must[api.Change](t)(r.deploy("pay.yaml", "pay", objectValues{"profile/pay1": 1}))
	r.undoLatest()
	_, err := r.deploy("pay.yaml", "pay", objectValues{"profile/pay1": 2})
	wantRefusal(t, "the correction", err, api.Conflict, "--overwrite=profile/pay1,profile/pay")
}

func TestRemovalOfWhatATeamHasListed(t *testing.T) {
	t.Parallel()
	r := startWriters(t, objectValues{"profile/pay1": 1}.document(""))
	must[api.Change](t)(r.deploy("git.yaml", "", objectValues{"profile/pay1": 1}))
	must[api.Change](t)(r.deploy("pay.yaml", "pay", objectValues{"profile/pay1": 1}))
	c := must[api.Change](t)(r.deploy("git.yaml", "", objectValues{}))
	if r.want("the removal", objectValues{"profile/pay1": 1}); !strings.Contains(strings.Join(c.Notes, " "), "--overwrite=profile/pay1") {
		t.Errorf("got the notes %q, want them to say how to delete the profile", c.Notes)
	}
}

func TestRepeatingAnUndoneChange(t *testing.T) {
	t.Parallel()
	good, pulled := objectValues{"profile/p0": 1}, objectValues{"profile/p0": 9}
	r := startWriters(t, good.document(""))
	must[api.Change](t)(r.deploy("git.yaml", "", good))
	r.setAsBob("profile", "p0", "ttl", 9)
	r.undoLatest()
	_, err := r.deploy("git.yaml", "", pulled)
	wantRefusal(t, "a file that was pulled before the undo", err, api.Conflict, "profile/p0 was reverted")
	edited := strings.ReplaceAll(pulled.document(""), "name: p0,", "name: p0, profileStatus: Enabled,")
	_, err = r.plans().Editor.PutPlan(t.Context(), api.Bundle{Name: "git.yaml", Document: edited}, "", operatorTerms())
	wantRefusal(t, "that file with another edit", err, api.Conflict, "profile/p0 was reverted")

	export := api.Bundle{Document: pulled.document(""), Version: &r.history()[0].Version}
	must[api.Change](t)(r.plans().Editor.PutPlan(t.Context(), export, "", operatorTerms()))
	r.want("an export from after the undo", pulled)
	r.undoLatest()
	whole := api.Bundle{Document: pulled.document("")}
	must[api.Change](t)(r.plans().Editor.PutPlan(t.Context(), whole, r.history()[0].Version.Text, operatorTerms()))
	r.want("a document with If-Match", pulled)
}

func TestTeamFileUnderTwoNames(t *testing.T) {
	t.Parallel()
	r := startWriters(t, objectValues{}.document(""))
	both := objectValues{"profile/pay1": 1, "profile/pay2": 1}
	must[api.Change](t)(r.deploy("teams/pay.yaml", "pay", both))
	must[api.Change](t)(r.deploy("pay.yaml", "pay", both))
	c := must[api.Change](t)(r.deploy("teams/pay.yaml", "pay", objectValues{"profile/pay1": 1}))
	if !strings.Contains(strings.Join(c.Notes, " "), "profile/pay2") {
		t.Errorf("got the notes %q, want them to name the profile that was kept", c.Notes)
	}
	must[api.Change](t)(r.deploy("teams/pay.yaml", "pay", objectValues{}))
	r.want("a removal by a known source", objectValues{"profile/pay2": 1})
}

func TestPullLeavesOutTheFilesOfOthers(t *testing.T) {
	t.Parallel()
	const (
		pay = "profiles: [{name: pay}%s]\nbackends: [{name: pay, url: 'http://127.0.0.1:1'}]\n" +
			"apis: [{name: pay, hosts: [pay.gtm.test], path: /, backend: pay%s}%s]\n"
		head   = "name: contoso\nzone: gtm.test\nnameServers: [{name: ns1.example.net}]\nlocations: [{name: westus2}]\n"
		policy = ", policies: {file: shop.xml}"
		shop   = ", {name: shop, hosts: [shop.gtm.test], path: /, serviceUrl: 'http://127.0.0.1:2'" + policy + "}"
	)
	r := startWriters(t, head+fmt.Sprintf(pay, "", "", ""))
	shared := api.Bundle{
		Document: head + fmt.Sprintf(pay, ", {name: shop}", policy, shop),
		Files:    []api.File{{Path: "shop.xml", Data: []byte("<policies><inbound><base /></inbound></policies>")}},
	}
	must[api.Change](t)(r.plans().Editor.PutPlan(t.Context(), shared, "", operatorTerms()))
	team := operatorTerms()
	team.Profiles = []string{"pay"}
	_, err := r.plans().Status.CompareDocument(t.Context(), api.Bundle{Name: "pay.yaml", Document: fmt.Sprintf(pay, "", "", "")}, team)
	wantRefusal(t, "the pull", err, api.NotPermitted, "shop.xml")
}
