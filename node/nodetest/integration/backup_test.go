package integration

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"testing"

	"meridian/admin/api"
	"meridian/configs/nodefile"
	"meridian/internal/testing/longtest"
	"meridian/node"
	"meridian/node/declare/backup"
)

func takeBackup(ctx context.Context, n *node.Node) ([]byte, error) {
	var archive bytes.Buffer
	write, err := n.Declare.Backups.Backup(ctx)
	if err == nil {
		err = write(&archive)
	}
	return archive.Bytes(), err
}

// replaceMachine gives a stopped node a new name and data directory, which is restored from
// archive unless that is nil.
func (c *regionSet) replaceMachine(t *testing.T, r *member, archive []byte) {
	t.Helper()
	r.name += "-new"
	os.RemoveAll(r.files.path("data"))
	if archive != nil {
		config := must[*nodefile.Node](t)(nodefile.Parse(r.files.path("node.yaml"), []byte(c.file(r)), os.LookupEnv))
		must[api.Restored](t)(backup.Restore(t.Context(), config, bytes.NewReader(archive), false))
	}
}

func TestRestoreAfterTotalLoss(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, shopPlan("192.0.2.1"), threeRegions())
	us, eu, jp := c.list[0], c.list[1], c.list[2]
	c.awaitReachable(t)
	us.files.write(t, "service.yaml", shopPlan("192.0.2.2"))
	c.allServe(t, "192.0.2.2")
	must[api.Change](t)(jp.Declare.Secrets.SetSecret(t.Context(), "key", []byte("hush"), noWait()))
	jp.mustSetDisabled(t, "japaneast", true)
	archive, before := must[[]byte](t)(takeBackup(t.Context(), eu.Node)), serial(t, eu.Node)
	c.down(t, c.list...)

	us.files.write(t, "service.yaml", shopPlan("192.0.2.9"))
	c.replaceMachine(t, us, archive)
	c.replaceMachine(t, eu, archive)
	c.replaceMachine(t, jp, nil)
	for _, r := range c.list {
		c.up(t, r)
	}
	c.awaitReachable(t)
	wait(t, "the old file is reported", func() bool { return hasEvent(us.Node, "plan_file_ignored", "only what you edit") })
	c.allServe(t, "192.0.2.2")
	for _, r := range c.list {
		wait(t, r.name+" has the records and one primary", func() bool {
			return r.Declare.Plans.Role.Primary() == us.Base.Records.ID() && r.State.Publisher.Load().Assess("japaneast").OutOfService() &&
				len(must[[]api.Secret](t)(r.Declare.Secrets.Secrets(t.Context()))) == 1
		})
		if got := serial(t, r.Node); got != before || len(r.Base.Members.Registered()) != 3 {
			t.Errorf("%s: got serial %d and %d nodes, want %d and 3", r.name, got, len(r.Base.Members.Registered()), before)
		}
	}
	must[api.Bundle](t)(us.Declare.Plans.Archive.PlanDocument(t.Context(), "1"))
	us.files.write(t, "service.yaml", shopPlan("192.0.2.3"))
	c.allServe(t, "192.0.2.3")
	for _, r := range c.list {
		if problem := statusOf(t, r.Node, "plan_superseded"); problem != "" || r.term() != 2 {
			t.Errorf("%s: got term %d and problem %q, want term 2 and none", r.name, r.term(), problem)
		}
	}
}

func TestRestoreBesideSurvivor(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, shopPlan("192.0.2.1"), threeRegions()[:2])
	us, eu := c.list[0], c.list[1]
	c.awaitReachable(t)
	token, _, err := eu.Declare.Secrets.AddToken(t.Context(), api.Token{Name: "ci", Role: "operator"}, operatorTerms())
	must[string](t)(token, err)
	eu.mustSetDisabled(t, "japaneast", true)
	archive := must[[]byte](t)(takeBackup(t.Context(), us.Node))
	must[api.Change](t)(us.Declare.Secrets.DeleteToken(t.Context(), "ci", operatorTerms()))
	us.mustSetDisabled(t, "japaneast", false)
	for _, address := range []string{"192.0.2.1", "192.0.2.2"} { // the same plan, and then a newer one
		c.down(t, eu)
		us.files.write(t, "service.yaml", shopPlan(address))
		c.allServe(t, address)
		c.replaceMachine(t, eu, archive)
		c.up(t, eu)
		wait(t, "the survivor's records are fetched", func() bool { return !eu.Base.Files.Exists("restored") })
		c.allServe(t, address)
		for _, r := range []*member{eu, us} {
			wait(t, r.name+" has the survivor's state", func() bool {
				_, err := r.Declare.Secrets.Authenticate(t.Context(), token)
				return err != nil && !r.State.Publisher.Load().Assess("japaneast").OutOfService() && r.Declare.Plans.Role.Primary() == us.Base.Records.ID()
			})
		}
	}
}

func TestRestoreWithPinnedTrust(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, shopPlan("192.0.2.1"), threeRegions()[:2])
	us, eu := c.list[0], c.list[1]
	listing := func(address string, nodes ...*member) string {
		document := shopPlan(address) + "nodeKeys:\n"
		for _, r := range nodes {
			document += fmt.Sprintf("  - {name: %s, key: %q}\n", r.name, r.Base.Records.ID())
		}
		return document
	}
	c.awaitReachable(t)
	us.files.write(t, "service.yaml", listing("192.0.2.2", us, eu))
	c.allServe(t, "192.0.2.2")
	eu.mustSetDisabled(t, "japaneast", true)
	archive := must[[]byte](t)(takeBackup(t.Context(), us.Node))
	c.down(t, us, eu)

	us.edit = func(o *node.Options) { o.Config.Cluster.Pinned = true }
	eu.edit, eu.lines = us.edit, []string{"service: service.yaml"}
	c.replaceMachine(t, us, archive)
	c.replaceMachine(t, eu, nil)
	c.up(t, us)
	eu.files.write(t, "service.yaml", listing("192.0.2.2", us))
	c.up(t, eu)
	us.files.write(t, "service.yaml", listing("192.0.2.3", us, eu))
	c.allServe(t, "192.0.2.3")
	for _, r := range c.list {
		wait(t, r.name+" has the override of an old node", func() bool { return r.State.Publisher.Load().Assess("japaneast").OutOfService() })
	}
}

func TestRestoreStandalone(t *testing.T) {
	t.Parallel()
	archive := must[[]byte](t)(takeBackup(t.Context(), newNodeDir(t, plain("192.0.2.2")).start(t, nil)))
	w := newNodeDir(t, "")
	must[api.Restored](t)(backup.Restore(t.Context(), w.config(t), bytes.NewReader(archive), false))
	for i, step := range []struct{ file, want string }{
		{"192.0.2.1", "192.0.2.2"}, {"192.0.2.1", "192.0.2.2"}, {"192.0.2.3", "192.0.2.3"}, {"192.0.2.1", "192.0.2.1"},
	} {
		w.write(t, "service.yaml", plain(step.file))
		n := w.start(t, nil)
		got, problem := addrs(t, n, "shop.gtm.test."), statusOf(t, n, "plan_file_ignored")
		if got != step.want || (problem != "") != (step.file != step.want) {
			t.Errorf("start %d with %s in the file: got %s and problem %q, want %s", i+1, step.file, got, problem, step.want)
		}
		stop(t, n)
	}
}
