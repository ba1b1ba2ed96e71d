package discard

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/internal/catalogue"
	"meridian/node/base/members"
	"meridian/node/base/replica"
)

// Command discards nodes.
type Command struct {
	Node     string // name of this node
	Records  *replica.Set
	Registry members.View
	Primary  func() cluster.NodeID
	Event    func(kind, subject, format string, args ...any)
}

// Run is an admin.DiscardFunc.
func (c Command) Run(ctx context.Context, node, confirm string, t api.ChangeOptions) (api.Discarded, error) {
	id, err := c.find(node)
	if err != nil {
		return api.Discarded{}, err
	}
	records, missing := c.Records.WrittenBy(ctx, id)
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %q", id, records))
	out := api.Discarded{Node: string(id), Confirm: hex.EncodeToString(sum[:4])}
	out.Change = t.NewChange("node", "node/"+node, c.Node)
	out.Change.Value, out.Change.Notes = "discarded", c.notes(id, missing)
	for _, r := range records {
		out.Records = append(out.Records, api.DiscardedRecord(r))
	}
	if t.DryRun {
		return out, nil
	}
	if confirm != out.Confirm {
		return out, api.Errorf(api.Conflict, "nothing was discarded because %q does not identify the current records of the node; list them again without --confirm", confirm)
	}
	out.Change.ID = "discard-" + string(id) + "-" + confirm
	change, err := c.Records.Discard(ctx, id, records, out.Change, t.Bypass)
	if err != nil {
		return out, err
	}
	c.Event(catalogue.NodeDiscarded, out.Change.Object, "node %s was discarded with %d records by %s", node, len(records), api.DescribeCaller(t.By))
	out.Change = change.Await(ctx, t.Wait, t.Timeout)
	return out, nil
}

// find returns the ID of a node that can be discarded. A node that is no longer registered
// has to be given by its ID.
func (c Command) find(node string) (cluster.NodeID, error) {
	id, idErr := cluster.ParseNodeID(node)
	if n, err := c.Registry.Find(node); err == nil {
		id = cluster.NodeID(n.ID)
	} else if idErr != nil {
		former := slices.DeleteFunc(c.Records.Authors(), func(id cluster.NodeID) bool {
			_, err := c.Registry.Find(string(id))
			return err == nil
		})
		return "", api.Errorf(api.NotFound, "%v. Give the ID of a node that has been removed; these still have records: %v", err, former)
	}
	switch id {
	case c.Records.ID():
		return "", api.Errorf(api.Conflict, "node %s cannot discard itself; send the request to another node", c.Node)
	case c.Primary():
		return "", api.Errorf(api.Conflict, "node %s is the primary; promote another node first with meridian management promote", node)
	}
	return id, nil
}

// notes names the nodes that may keep records, or hold some that are not listed.
func (c Command) notes(id cluster.NodeID, missing []string) (notes []string) {
	for _, n := range c.Registry.Registered() {
		switch {
		case n.ID == id:
			for _, old := range c.Registry.Directory().Replaced(n.Name) {
				notes = append(notes, "node "+n.Name+" has been rebuilt, and this is its new identity. To discard the earlier one, give its ID: "+string(old.ID))
			}
		case slices.Contains(missing, n.Name):
			notes = append(notes, "node "+n.Name+" did not respond, and may hold further records that will be discarded")
		}
	}
	return append(notes, "a compromised node knows the gossip key, and every secret and private key that it could decrypt; replace all of them")
}
