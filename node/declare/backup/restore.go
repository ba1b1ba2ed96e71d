package backup

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/configs/nodefile"
	"meridian/internal/storage/secret"
	"meridian/node/base/lifecycle"
	"meridian/node/base/problems"
	"meridian/node/base/replica"
	"meridian/node/base/startup"
	"meridian/node/base/statefile"
	"meridian/node/declare/plans"
	"meridian/node/declare/secretstore"
)

// Restore fills the empty data directory of a node from a backup. If it fails, the directory
// holds no state. Unless withoutKey is set, the node must have the secrets keys that the
// records were encrypted with.
func Restore(ctx context.Context, c *nodefile.Node, from io.Reader, withoutKey bool) (out api.Restored, err error) {
	r, err := newReader(from)
	if err != nil {
		return out, err
	}
	out = api.Restored{Backup: r.Summary, DataDir: c.DataDir}
	if label := cmp.Or(labelOf(c), replica.SoloLabel); label != r.Records.Label {
		return out, fmt.Errorf("the backup belongs to the cluster %q, not %q; if it is the right backup, set cluster.label to %[1]q in all node files", r.Records.Label, label)
	}
	if err := checkKeys(c.SecretsKeyFile, r.Records.SecretsKeys); err != nil {
		if !withoutKey {
			return out, fmt.Errorf("%w. Install the secrets key of the old cluster. If it is lost, use --without-secrets-key", err)
		}
		out.Backup.Warnings = append(out.Backup.Warnings, err.Error())
	}
	log, event := slog.New(slog.DiscardHandler), func(string, string, string, ...any) {}
	o := replica.Options{Name: c.Name, Location: c.Location, Label: labelOf(c), Group: lifecycle.New(log), Logger: log}
	o.Startup = startup.New(startup.Options{Group: o.Group, Logger: log, Problems: &problems.List{}, Event: event})
	if o.State, err = statefile.Open(statefile.Options{Path: c.DataDir, Logger: log, Problems: &problems.List{}, Event: event}); err != nil {
		return out, err
	}
	err = fillDirectory(c.DataDir, func() error {
		records, err := replica.New(o)
		if err == nil {
			out.NodeID = string(records.ID())
			err = cmp.Or(o.State.Disk().Failed(), r.unpack(ctx, o.State, records, c.Service)) // New only logs an unsaved identity
		}
		return errors.Join(err, o.Group.Stop(ctx))
	})
	return out, errors.Join(err, o.State.Close())
}

// labelOf returns the label of a node's cluster, or "" for a standalone node.
func labelOf(c *nodefile.Node) string {
	if c.Cluster == nil {
		return ""
	}
	return c.Cluster.Label
}

func checkKeys(keyFile string, needed []secret.KeyID) error {
	if len(needed) == 0 {
		return nil
	}
	ring, err := secretstore.OpenRing(keyFile)
	if err != nil {
		return err
	}
	for _, id := range needed {
		if ring == nil || ring.Key(id) == nil {
			return fmt.Errorf("secrets or private keys in the backup are encrypted with the secrets key %s, which is not in node.secretsKeyFile (%s)", id, cmp.Or(keyFile, "not set"))
		}
	}
	return nil
}

// unpack stores the entries that follow the manifest.
func (r *reader) unpack(ctx context.Context, state *statefile.Dir, records *replica.Set, document string) error {
	entries := map[string][]byte{}
	err := r.each(func(name string, data []byte) error {
		if isStateFile(name) {
			return state.Disk().Save(strings.TrimPrefix(name, stateDir), data)
		}
		entries[name] = data
		return nil
	})
	if err != nil {
		return err
	}
	var plan plans.Snapshot
	if err := json.Unmarshal(entries[planEntry], &plan); err != nil {
		return fmt.Errorf("reading %s: %w", planEntry, err)
	}
	if err := cmp.Or(plan.Restore(ctx, state, records, document), state.SaveJSON(statefile.Restored, true)); err != nil {
		return err
	}
	for i, t := range r.Records.Tables {
		if _, err := state.Disk().Load(t.File); !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%w: %.80q is not a valid name for a table", errDamaged, t.File)
		}
		r.Records.Tables[i].Records = entries[recordsDir+t.File]
	}
	return records.Restore(ctx, r.Records, time.Since(r.Summary.At))
}
