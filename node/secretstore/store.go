package secretstore

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/configs"
	"meridian/internal/storage/secret"
	"meridian/node/current"
	"meridian/node/delivery"
	"meridian/node/members"
	"meridian/node/replica"
	"meridian/node/support/problems"
	"meridian/node/support/startup"
)

// Options are the parameters of New. All but KeyFile are required.
type Options struct {
	Node     string // name of this node
	KeyFile  string // node.secretsKeyFile; if empty, the node cannot decrypt or set secrets
	Admin    configs.NodeAdmin
	Values   *Values
	Tables   *replica.Set
	Members  Members
	Plans    Plans
	Live     func() *current.Live // returns nil until there is a plan
	Startup  *startup.Starter
	Problems *problems.List

	// Deliver pushes a change to the other nodes.
	Deliver func(kind cluster.Kind, messages [][]byte, change api.Change, durable bool) (*delivery.Change, error)
}

// Members stores records and shares them with the other nodes.
type Members interface {
	Prepare(file string, l members.Ledger, bypass []string, drafts ...members.Draft) error
	Store(kind cluster.Kind) error
	Broadcast(kind cluster.Kind, messages ...[]byte)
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
	opts    Options
	values  *Values
	tables  *replica.Set
	members Members
	plans   Plans

	adminOnLoopback atomic.Bool
	tokens          atomic.Pointer[secret.Tokens]
	tokensMu        sync.Mutex // held while tokens are replaced
}

// New returns a Store. It must be opened before use.
func New(o Options) *Store {
	return &Store{opts: o, values: o.Values, tables: o.Tables, members: o.Members, plans: o.Plans}
}

// Open loads the tokens and reads the keys that encrypt secrets.
func (st *Store) Open() error {
	st.ReloadTokens()
	return st.opts.Startup.Start(startup.Component{Subject: "node.secretsKeyFile", Consequence: "secrets cannot be decrypted", Start: func() error {
		ring, err := openRing(st.opts.KeyFile)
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
func (st *Store) origin(key string, t api.Terms) secret.Origin {
	version := uint64(0)
	for _, e := range st.tables.Secrets.Of(key) {
		version = max(version, e.Record.Version.Major)
	}
	return secret.Origin{Version: version + 1, At: time.Now().UTC(), By: t.By, Author: string(st.tables.ID())}
}

// commit signs, stores and delivers a new version of a secret or token.
func (st *Store) commit(ctx context.Context, key string, item replica.Sealed, t api.Terms) (api.Change, error) {
	out := api.Change{
		Kind: kindOfKey(key), Object: key, At: time.Now().UTC(), By: t.By, Reason: t.Reason,
		Node: st.opts.Node, Wait: t.Wait, DryRun: t.DryRun, Reached: true,
	}
	if t.DryRun {
		return out, nil
	}
	body, version, err := item.Encode()
	if err != nil {
		return out, api.Errorf(api.Invalid, "%v", err)
	}
	r := st.tables
	if err := st.members.Prepare(replica.SecretFile, r.Secrets, t.Bypass, members.Draft{Key: key, Version: cluster.Version{Major: version}, Body: body}); err != nil {
		return out, err
	}
	message, _, err := r.Secrets.Write(r.Self, key, cluster.Version{Major: version}, body)
	if err != nil {
		return out, fmt.Errorf("signing secret: %w", err)
	}
	st.Changed()
	st.plans.SyncSecrets(ctx)
	err = st.members.Store(replica.KindSecret)
	st.members.Broadcast(replica.KindSecret, message)
	out.ID = fmt.Sprintf("%s-%d", key, version)
	c, err := st.opts.Deliver(replica.KindSecret, [][]byte{message}, out, err == nil)
	if err != nil {
		return out, err
	}
	return c.Await(ctx, t.Wait, t.Timeout), nil
}

func kindOfKey(key string) string {
	if strings.HasPrefix(key, replica.TokenPrefix) {
		return "token"
	}
	return "secret"
}
