package secretstore

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/configs/nodefile"
	"meridian/internal/storage/secret"
	"meridian/node/base/problems"
	"meridian/node/base/replica"
	"meridian/node/base/startup"
	"meridian/node/state/snapshot"
)

// Options are the parameters of New. All but KeyFile are required.
type Options struct {
	Node     string // name of this node
	KeyFile  string // node.secretsKeyFile; if empty, the node cannot decrypt or set secrets
	Admin    nodefile.Admin
	Values   *Values
	Plans    Plans
	Live     func() *snapshot.Live // returns nil until there is a plan
	NameOf   func(cluster.NodeID) string
	Startup  *startup.Starter
	Problems *problems.List
}

// Plans keeps the compiled plan in step with the secrets that it references.
type Plans interface {
	// CheckSecret returns an error if the plan could not use a value.
	CheckSecret(name, value string) error
	// FollowSecrets recompiles the plan in the background if its secrets have changed.
	FollowSecrets()
	// SyncSecrets waits for that, and reports whether the plan uses the current values.
	SyncSecrets(ctx context.Context) bool
	// RecompileError returns the reason why it does not, or "".
	RecompileError() string
}

// Store manages the secrets and tokens of a service. It implements
// admin.SecretSource, admin.TokenSource and admin.Authenticator.
type Store struct {
	opts   Options
	values *Values
	table  *replica.Table[Sealed]
	plans  Plans

	adminOnLoopback atomic.Bool
	tokens          atomic.Pointer[secret.Tokens]
	tokensMu        sync.Mutex // held while tokens are replaced
}

// New returns a Store. It must be opened before use.
func New(o Options) *Store {
	st := &Store{opts: o, values: o.Values, table: o.Values.table, plans: o.Plans}
	st.table.Any.Watch(replica.Watcher{Changed: st.Changed, Applied: func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, recompileTimeout)
		defer cancel()
		if !st.plans.SyncSecrets(ctx) {
			return errors.New("the plan has not been recompiled with the new secret yet")
		}
		return nil
	}})
	return st
}

// recompileTimeout limits how long a change of a secret waits for the plan to use it.
const recompileTimeout = 20 * time.Second

// Open loads the tokens and reads the keys that encrypt secrets.
func (st *Store) Open() error {
	st.ReloadTokens()
	return st.opts.Startup.Start(startup.Component{Subject: "node.secretsKeyFile", Consequence: "secrets cannot be decrypted", Start: func() error {
		ring, err := OpenRing(st.opts.KeyFile)
		if err == nil {
			st.values.ring.Store(ring)
			st.Changed()
		}
		return err
	}})
}

// Start must be called before the admin API serves. adminOnLoopback says whether the
// API is bound to a loopback address, where deleting the last token reopens it to
// local callers instead of locking everyone out.
func (st *Store) Start(adminOnLoopback bool) { st.adminOnLoopback.Store(adminOnLoopback) }

// Changed reloads the tokens, and recompiles the plan if its secrets have changed.
func (st *Store) Changed() {
	st.ReloadTokens()
	st.plans.FollowSecrets()
}

// origin returns the metadata for the next version of a key.
func (st *Store) origin(key string, t api.ChangeOptions) secret.Origin {
	version, replaced := uint64(0), []secret.Secret(nil)
	for _, e := range st.table.Of(key) {
		version = max(version, e.Record.Version.Major)
		if s := e.Value.Secret; s != nil {
			replaced = append(replaced, *s)
		}
	}
	return secret.Origin{
		Version: version + 1, At: time.Now().UTC(), By: t.By, Author: string(st.table.Any.ID()), Seen: secret.SeenOf(replaced...),
	}
}

// commit signs, stores and delivers a new version of a secret or token.
func (st *Store) commit(ctx context.Context, key string, item Sealed, t api.ChangeOptions) (api.Change, error) {
	kind, _, _ := strings.Cut(key, "/") // secret or token
	out := t.NewChange(kind, key, st.opts.Node)
	if t.DryRun {
		return out, nil
	}
	body, version, err := item.Encode()
	if err != nil {
		return out, api.Errorf(api.Invalid, "%v", err)
	}
	out.ID = fmt.Sprintf("%s-%d", key, version)
	draft := cluster.Draft{Key: key, Version: cluster.Version{Major: version}, Body: body}
	c, err := st.table.Any.Commit(ctx, replica.Batch{Drafts: []cluster.Draft{draft}, Bypass: t.Bypass, Change: &out})
	if err != nil {
		return out, err
	}
	return c.Await(ctx, t.Wait, t.Timeout), nil
}
