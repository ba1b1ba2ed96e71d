package integration

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/internal/testing/longtest"
	"meridian/node"
	"meridian/node/declare/plans"
)

// objectValues describes a document by one number for each object. An object that is missing has 0.
// The objects are profile/pN, with the number as its TTL, endpoint/shared/eN and recordSet/rN:TXT.
type objectValues map[string]int

func (v objectValues) differences(other objectValues) (names []string) {
	for _, name := range writerObjects("") {
		if v[name] != other[name] {
			names = append(names, name)
		}
	}
	return names
}

// writerObjects lists the objects that a team may change, or all.
func writerObjects(team string) (names []string) {
	if team != "" {
		return []string{"profile/" + team + "1", "profile/" + team + "2"}
	}
	for i := range 3 {
		names = append(names, fmt.Sprint("profile/p", i), fmt.Sprint("endpoint/shared/e", i), fmt.Sprintf("recordSet/r%d:TXT", i))
	}
	return slices.Concat(names, writerObjects("pay"), writerObjects("shop"))
}

func (v objectValues) document(team string) string {
	const profile = "  - {name: %s, ttl: %d, trafficRoutingMethod: Weighted, endpoints: [{name: a, target: 93.184.216.34, alwaysServe: Enabled}%s]}\n"
	var profiles, endpoints, records string
	for _, name := range slices.Sorted(maps.Keys(v)) {
		switch last := name[strings.LastIndex(name, "/")+1:]; {
		case v[name] == 0:
		case strings.HasPrefix(name, "profile/"):
			profiles += fmt.Sprintf(profile, last, v[name], "")
		case strings.HasPrefix(name, "endpoint/"):
			endpoints += fmt.Sprintf(", {name: %s, target: 93.184.217.%s, alwaysServe: Enabled, weight: %d}", last, last[1:], v[name])
		default:
			records += fmt.Sprintf("  %s %d TXT text\n", strings.TrimSuffix(last, ":TXT"), v[name])
		}
	}
	if team != "" {
		return "profiles:\n" + fmt.Sprintf(profile, team, 1, "") + profiles
	}
	return "name: contoso\nzone: gtm.test\nnameServers: [{name: ns1.example.net}, {name: ns2.example.net}]\n" +
		"records: |\n  mail 60 TXT text\n" + records + "profiles:\n" + fmt.Sprintf(profile, "shared", 1, endpoints) + profiles
}

// documentWriter edits a file of its own, and never looks at the plan.
type documentWriter struct {
	name, team    string
	applied, file objectValues
}

type writersRun struct {
	*testing.T
	dir     *nodeDir
	node    *node.Node
	random  *rand.Rand
	value   int
	changes map[string][2]objectValues // the plan before and after each change
}

func (r *writersRun) plans() *plans.Plans { return r.node.Declare.Plans }

func (r *writersRun) active() objectValues {
	out := objectValues{}
	for _, object := range writerObjects("") {
		kind, name, _ := strings.Cut(object, "/")
		if found, err := r.plans().Editor.Resource(r.Context(), kind, name); err == nil {
			out[object], _ = strconv.Atoi(fmt.Sprint(found.Value[map[bool]string{false: "ttl", true: "weight"}[kind == "endpoint"]]))
		}
	}
	return out
}

// edit gives one of the objects a value that it has never had, or deletes it.
func (r *writersRun) edit(v objectValues, objects []string) string {
	name := objects[r.random.IntN(len(objects))]
	if r.value++; r.random.IntN(4) == 0 {
		v[name] = 0
	} else {
		v[name] = r.value
	}
	return name
}

func (r *writersRun) send(w *documentWriter, overwrite []string) (api.Change, error) {
	if w.name == "file" {
		r.dir.write(r.T, "service.yaml", w.file.document(""))
		if _, err := r.node.Reload(r.Context()); overwrite == nil {
			return api.Change{}, err
		}
	}
	terms, b := operatorTerms(), api.Bundle{Document: w.file.document(w.team), Name: w.name, Overwrite: overwrite}
	if w.team != "" {
		terms.Profiles = []string{w.team, w.team + "1", w.team + "2"}
	}
	return r.plans().Editor.PutPlan(r.Context(), b, "", terms)
}

// apply returns the objects that the plan must have as the file does. It resolves conflicts in either direction.
func (r *writersRun) apply(w *documentWriter, before objectValues) (want objectValues) {
	want = maps.Clone(before)
	var conflicts []string
	for _, name := range w.applied.differences(w.file) {
		if want[name] = w.file[name]; before[name] != w.applied[name] && before[name] != w.file[name] {
			conflicts = append(conflicts, name)
		}
	}
	certain := slices.DeleteFunc(slices.Clone(conflicts), r.wasUndone)
	_, err := r.send(w, nil)
	if refusal, ok := errors.AsType[*api.Error](err); ok && refusal.Kind == api.Conflict {
		for _, name := range w.applied.differences(w.file) { // it repeats a deletion that was undone
			if w.file[name] == 0 && r.wasUndone(name) && strings.Contains(err.Error(), name) && !slices.Contains(conflicts, name) {
				conflicts = append(conflicts, name)
			}
		}
		if len(conflicts) == 0 || !strings.Contains(err.Error(), "by ") || r.active().differences(before) != nil {
			r.Fatalf("%s: got %v, want the conflicts %v and no change", w.name, err, conflicts)
		}
		var overwrite []string
		for _, name := range conflicts {
			if r.random.IntN(2) == 0 {
				overwrite = append(overwrite, name)
			} else {
				w.file[name], want[name] = before[name], before[name]
			}
		}
		_, err = r.send(w, overwrite)
	} else if len(certain) > 0 {
		r.Fatalf("%s: got %v, want a conflict in %v", w.name, err, certain)
	}
	if err != nil {
		r.Fatalf("%s: %v", w.name, err)
	}
	w.applied = maps.Clone(w.file)
	return want
}

func (r *writersRun) history() []api.PlanEntry {
	return must[[]api.PlanEntry](r.T)(r.plans().Archive.PlanHistory(r.Context(), 1000, nil))
}

func (r *writersRun) wasUndone(object string) bool {
	all := r.history()
	i := slices.IndexFunc(all, func(e api.PlanEntry) bool { return slices.Contains(e.Objects, object) })
	return i >= 0 && all[i].Reason == "undo"
}

func (r *writersRun) command(before objectValues) objectValues {
	want := maps.Clone(before)
	object := r.edit(want, writerObjects(""))
	kind, name, _ := strings.Cut(object, "/")
	c := api.ResourceChange{Action: api.ActionUpdate, Kind: kind, Name: name}
	switch key := map[bool]string{false: "ttl", true: "weight"}[kind == "endpoint"]; {
	case before[object] == 0:
		return before
	case want[object] == 0:
		c.Action = api.ActionDelete
	default:
		c.Set = []api.Assignment{{Key: key, Value: want[object]}}
	}
	must[api.Change](r.T)(r.plans().Editor.EditResources(r.Context(), api.ResourceEdit{Changes: []api.ResourceChange{c}}, operatorTerms()))
	return want
}

func (r *writersRun) undo(before objectValues) objectValues {
	ids := slices.Sorted(maps.Keys(r.changes))
	if len(ids) == 0 {
		return before
	}
	id, want, terms, conflict := ids[r.random.IntN(len(ids))], maps.Clone(before), operatorTerms(), false
	was, is := r.changes[id][0], r.changes[id][1]
	for _, name := range was.differences(is) {
		want[name], conflict = was[name], conflict || before[name] != is[name] && before[name] != was[name]
	}
	terms.Reason = "undo"
	if _, err := r.plans().Editor.UndoChange(r.Context(), id, terms); conflict {
		wantRefusal(r.T, "undo of "+id, err, api.Conflict, "cannot be undone")
		return before
	} else if err != nil {
		r.Fatalf("undo of %s: %v", id, err)
	}
	return want
}

// TestFirstDocumentKeepsTheChangesOfOthers sends documents whose previous version the node does not have.
func TestFirstDocumentKeepsTheChangesOfOthers(t *testing.T) {
	t.Parallel()
	first, second := objectValues{"profile/p0": 1, "profile/pay1": 1}, objectValues{"profile/p0": 1, "profile/pay1": 1, "profile/p1": 2}
	for name, b := range map[string]api.Bundle{
		"a team's file": {Document: objectValues{"profile/pay1": 3}.document("pay"), Overwrite: []string{api.OverwriteAll}},
		"an older copy": {Document: objectValues{"profile/p0": 1, "profile/pay1": 3}.document("")},
		"an export":     {Document: objectValues{"profile/p0": 1, "profile/pay1": 3}.document(""), Version: &api.PlanVersion{}},
	} {
		for _, reason := range []string{"the file", api.ExternalDNSReason} {
			r := &writersRun{T: t, dir: newNodeDir(t, first.document(""))}
			r.node = r.dir.start(t, nil)
			if b.Version != nil {
				*b.Version = r.history()[0].Version
			}
			other := api.Bundle{Document: second.document(""), Name: "service.json", Version: &r.history()[0].Version}
			if terms := operatorTerms(); reason == api.ExternalDNSReason {
				terms.Reason = reason
				must[api.Change](t)(r.plans().Editor.PutPlan(t.Context(), other, "", terms))
			} else {
				r.apply(&documentWriter{"file", "", first, second}, first)
			}
			must[api.Change](t)(r.plans().Editor.PutPlan(t.Context(), b, "", operatorTerms()))
			if got := r.active(); got.differences(objectValues{"profile/p0": 1, "profile/p1": 2, "profile/pay1": 3}) != nil {
				t.Errorf("%s after a change by %s: got %v, want both changes", name, reason, got)
			}
		}
	}
}

func TestFirstDocumentAfterALongHistory(t *testing.T) {
	longtest.SkipUnderRace(t)
	t.Parallel()
	values := objectValues{"profile/p0": 1}
	r := &writersRun{T: t, dir: newNodeDir(t, values.document(""))}
	r.node = r.dir.start(t, nil)
	for i := range 300 {
		if values["recordSet/r0:TXT"] = 1 + i; i == 40 || i == 50 { // the file was deployed, and then p1 was retired
			values["profile/p1"], values["profile/p2"] = (50-i)/10, 1
		}
		version := r.history()[0].Version
		edit := api.Bundle{Document: values.document(""), Version: &version}
		must[api.Change](t)(r.plans().Editor.PutPlan(t.Context(), edit, "", operatorTerms()))
	}
	file := objectValues{"profile/p0": 1, "profile/p1": 1, "profile/p2": 2, "recordSet/r0:TXT": 41}
	must[api.Change](t)(r.send(&documentWriter{name: "git.yaml", file: file}, nil))
	if values["profile/p2"] = 2; r.active().differences(values) != nil {
		t.Errorf("got %v, want %v", r.active(), values)
	}
}

func TestTeamUndoesOnlyItsOwnChanges(t *testing.T) {
	t.Parallel()
	values := objectValues{"profile/pay1": 1, "profile/shop1": 1}
	r := &writersRun{T: t, dir: newNodeDir(t, values.document(""))}
	r.node = r.dir.start(t, nil)
	team := operatorTerms()
	team.Profiles = []string{"pay1"}
	editAndUndo := func(edited objectValues) error {
		version := r.history()[0].Version
		edit := api.Bundle{Document: edited.document(""), Version: &version}
		must[api.Change](t)(r.plans().Editor.PutPlan(t.Context(), edit, "", operatorTerms()))
		_, err := r.plans().Editor.UndoChange(t.Context(), "plan-"+r.history()[0].Version.Text, team)
		return err
	}
	if err := editAndUndo(objectValues{"profile/pay1": 2, "profile/shop1": 1}); err != nil || r.active().differences(values) != nil {
		t.Errorf("its own change: got %v and %v, want %v", err, r.active(), values)
	}
	for _, edited := range []objectValues{{"profile/pay1": 3, "profile/shop1": 3}, {"profile/pay1": 3, "profile/shop1": 4}} {
		if err := editAndUndo(edited); err == nil || r.active().differences(edited) != nil {
			t.Errorf("a change to another team's profile: got %v and %v, want a refusal and %v", err, r.active(), edited)
		}
	}
}

func TestTeamFileAfterOthersChanges(t *testing.T) {
	t.Parallel()
	r := &writersRun{T: t, dir: newNodeDir(t, objectValues{}.document(""))}
	r.node = r.dir.start(t, nil)
	both := objectValues{"profile/pay1": 1, "profile/pay2": 1}
	r.apply(&documentWriter{"pay.yaml", "pay", objectValues{}, both}, objectValues{})

	narrower := operatorTerms()
	narrower.Profiles = []string{"pay", "pay1"}
	file := api.Bundle{Name: "pay.yaml", Document: objectValues{"profile/pay1": 1}.document("pay")}
	diff := must[api.DocumentDiff](t)(r.plans().Status.CompareDocument(t.Context(), file, narrower))
	if strings.Contains(fmt.Sprint(diff), "pay2") {
		t.Errorf("got %+v, want nothing about the profile that the team has lost", diff)
	}

	deletion := []api.ResourceChange{{Action: api.ActionDelete, Kind: "profile", Name: "pay2"}}
	must[api.Change](t)(r.plans().Editor.EditResources(t.Context(), api.ResourceEdit{Changes: deletion}, operatorTerms()))
	if c := must[api.Change](t)(r.send(&documentWriter{name: "renamed.yaml", team: "pay", file: both}, nil)); !c.Noop {
		t.Errorf("a renamed file: got %v, want the deleted profile to stay deleted", r.active())
	}
}

func TestDocumentsAfterAnUndo(t *testing.T) {
	t.Parallel()
	first := objectValues{"profile/p0": 1}
	r := &writersRun{T: t, dir: newNodeDir(t, first.document(""))}
	r.node = r.dir.start(t, nil)
	git := &documentWriter{"git.yaml", "", first, objectValues{"profile/p0": 1, "profile/p2": 1}}
	file := &documentWriter{"file", "", first, objectValues{"profile/p0": 2, "profile/p1": 2}}
	r.apply(git, first)
	r.apply(file, r.active())
	must[api.Change](t)(r.plans().Editor.RollbackPlan(t.Context(), api.PreviousPlan, operatorTerms()))

	git.file = objectValues{"profile/p0": 2, "profile/p1": 2, "profile/p2": 3}
	_, err := r.send(git, nil)
	wantRefusal(t, "a copy of the mistake", err, api.Conflict, "profile/p0 was reverted by alice")
	git.file = objectValues{"profile/p0": 1, "profile/p2": 3}
	must[api.Change](t)(r.send(git, nil))

	file.file["profile/p0"] = 4
	must[api.Change](t)(r.send(file, nil))
	if got := r.active(); got.differences(objectValues{"profile/p0": 4, "profile/p2": 3}) != nil {
		t.Errorf("a corrected value: got %v, want the rest of the mistake to stay reverted", got)
	}
	file.file["profile/p1"] = 4
	_, err = r.send(file, nil)
	wantRefusal(t, "an edit of an object that the undo has removed", err, api.Conflict, "profile/p1 was reverted by alice")
	must[api.Change](t)(r.send(file, []string{"profile/p1"}))
	if got := r.active(); got.differences(objectValues{"profile/p0": 4, "profile/p1": 4, "profile/p2": 3}) != nil {
		t.Errorf("an overwrite: got %v", got)
	}

	team := operatorTerms()
	team.Profiles = []string{"p2"}
	_, err = r.plans().Editor.UndoChange(t.Context(), r.history()[0].Version.Text, team)
	wantRefusal(t, "a team undoes the change of another", err, api.NotPermitted, "the objects of others")
	must[api.Change](t)(r.plans().Editor.RollbackPlan(t.Context(), "2", team))
	if got := r.active(); got.differences(objectValues{"profile/p0": 4, "profile/p1": 4, "profile/p2": 1}) != nil {
		t.Errorf("a team's rollback: got %v, want only its own profile reverted", got)
	}
}

// TestWritersKeepEachOthersChanges has a node's file, a pipeline, two teams and commands change one plan. Each step
// must change exactly the objects that it names.
func TestWritersKeepEachOthersChanges(t *testing.T) {
	longtest.SkipUnderRace(t)
	t.Parallel()
	for seed := range uint64(6) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			first := objectValues{"profile/p0": 1, "endpoint/shared/e0": 1, "recordSet/r0:TXT": 1}
			r := &writersRun{
				T: t, dir: newNodeDir(t, first.document("")), random: rand.New(rand.NewPCG(seed, 94)), value: 1,
				changes: map[string][2]objectValues{},
			}
			r.node = r.dir.start(t, nil)
			writers := []*documentWriter{
				{"file", "", first, maps.Clone(first)},
				{"service.yaml", "", first, maps.Clone(first)},
				{"service.yaml", "pay", objectValues{}, objectValues{}},
				{"service.yaml", "shop", objectValues{}, objectValues{}},
			}
			for _, w := range writers {
				r.apply(w, r.active())
			}
			for step := range 100 {
				r.step(step, writers[r.random.IntN(len(writers))])
			}
		})
	}
}

func (r *writersRun) step(step int, w *documentWriter) {
	before, version := r.active(), r.history()[0].Version
	want, action := before, r.random.IntN(20)
	switch {
	case action == 0:
		stop(r.T, r.node)
		r.node = r.dir.start(r.T, nil)
	case action < 3:
		r.apply(w, before)
	case action < 7:
		want = r.command(before)
	case action < 10:
		want = r.undo(before)
	default:
		for range 1 + r.random.IntN(2) {
			r.edit(w.file, writerObjects(w.team)[:map[bool]int{true: 9, false: 2}[w.team == ""]])
		}
		want = r.apply(w, before)
	}
	got, now := r.active(), r.history()[0].Version
	if got.differences(want) != nil || got.differences(before) == nil && now != version {
		r.Fatalf("step %d, action %d of %s: got plan %s with %v, want %v after %v", step, action, w.name, now.Text, got, want, before)
	}
	if now != version {
		r.changes["plan-"+now.Text] = [2]objectValues{before, got}
	}
}
