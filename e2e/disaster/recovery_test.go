//go:build linux

package disaster

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"meridian/internal/testing/hosttest"
)

// wiped rebuilds a node's machine from its first image. The node must rejoin without an operator.
func wiped() fault {
	return fault{oneNode: true, protected: true, inject: func(t *testing.T, c *cluster, r *region) func() {
		c.wipe(t, r.nodes[0])
		c.startNode(t, r.nodes[0])
		return func() { c.editPlan(t, laterAPI) }
	}}
}

// restored takes a backup and rebuilds every machine. It must affect all regions.
func restored() fault {
	return fault{protected: true, inject: func(t *testing.T, c *cluster, r *region) func() {
		if r != c.regions[0] {
			return func() {}
		}
		file, dir := filepath.Join(c.dir, "backup.tar.gz"), c.dirOf(c.nodes[0])
		c.nodes[1].run(t, "backup", file)
		for _, n := range c.nodes {
			c.wipe(t, n)
		}
		hosttest.Run(t, c.nodes[0].machine.Command("meridian", "restore", file, "-c", dir+"/node.yaml", "--data-dir", dir+"/lib/meridian")...)
		for _, n := range c.nodes {
			c.startNode(t, n)
		}
		return func() { c.editPlan(t, laterAPI) }
	}}
}

// promoted cuts the power of the primary's region, promotes a node that has no service
// document, and changes the plan there. The old primary must follow when it returns.
func promoted() fault {
	f := powerCut()
	cut := f.inject
	f.protected = true
	f.inject = func(t *testing.T, c *cluster, r *region) func() {
		repair, n := cut(t, c, r), c.regions[1].nodes[0]
		plan, err := n.admin(t).Plan(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, other := range plan.Nodes {
			if other.Name != plan.Writer.Name {
				n.run(t, "management", "promote", other.Name, "--reason", "the primary is lost", "--wait", "none", "--timeout", "1m")
				break
			}
		}
		hosttest.Write(t, c.dir, "service.yaml", c.documentWith(laterAPI))
		n.run(t, "plan", "apply", c.dir+"/service.yaml", "--wait", "none", "--timeout", "1m")
		return func() {
			repair()
			c.awaitPlan(t, laterAPI)
		}
	}
	return f
}

// wipe kills a node, and leaves only the files that init wrote.
func (c *cluster) wipe(t *testing.T, n *node) {
	n.Kill()
	if err := os.RemoveAll(c.dirOf(n) + "/lib"); err != nil {
		t.Fatal(err)
	}
	if n == c.nodes[0] {
		hosttest.Write(t, c.dirOf(n), "service.yaml", c.document)
	}
}

// laterAPI is added to show that the plan can still be changed.
const laterAPI = "added-later"

// documentWith returns the document of init with the protected API and an open one.
func (c *cluster) documentWith(api string) string {
	return strings.Replace(c.document, "\napis:\n", "\napis:\n"+
		"  - {name: private, path: "+protectedPath+", backend: nearest, subscriptionRequired: true}\n"+
		"  - {name: "+api+", path: /"+api+", backend: nearest}\n", 1)
}

// editPlan writes documentWith(api) to the first node's file, and waits for all nodes.
func (c *cluster) editPlan(t *testing.T, api string) {
	hosttest.Write(t, c.dirOf(c.nodes[0]), "service.yaml", c.documentWith(api))
	c.awaitPlan(t, api)
}

func (c *cluster) awaitPlan(t *testing.T, api string) {
	for _, n := range c.nodes {
		admin := n.admin(t)
		hosttest.Eventually(t, startTime, "applying the plan at "+n.address, func() (bool, string) {
			plan, err := admin.PlanDocument(t.Context(), "")
			return err == nil && strings.Contains(plan.Document, api), hosttest.Tail(n.Log.String())
		})
	}
}
