package secretstore

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/configs"
	"meridian/internal/storage/secret"
	"meridian/node/base"
	"meridian/node/current"
	"meridian/node/delivery"
	"meridian/node/members"
	"meridian/node/plans"
	"meridian/node/replica"
)

// Store manages the secrets and tokens of a service. It implements admin.SecretSource,
// admin.TokenSource and admin.Authenticator.
type Store struct {
	*base.Base
	members  *members.Members
	delivery *delivery.Delivery
	current  *current.Publisher
	plans    *plans.Plans
	loopback func() bool // reports whether the admin API can be reached from this machine only

	ring     atomic.Pointer[secret.Ring] // nil if this node has no keys
	tokens   atomic.Pointer[secret.Tokens]
	tokensMu sync.Mutex // held while tokens are replaced
}

// Ring returns the keys that encrypt secrets, or nil if this node has none.
func (st *Store) Ring() *secret.Ring { return st.ring.Load() }

// New makes the secrets of a node.
func New(d *delivery.Delivery, c *current.Publisher, p *plans.Plans, loopback func() bool) *Store {
	return &Store{Base: d.Base, members: d.Members, delivery: d, current: c, plans: p, loopback: loopback}
}

// Open reads the keys that encrypt secrets, and loads the tokens on disk.
func (st *Store) Open() error {
	st.ReloadTokens()
	return st.Spare(base.Part{Subject: "node.secretsKeyFile", Without: "secrets cannot be decrypted", Get: func() error {
		ring, err := openRing(st.Config)
		if err == nil {
			st.ring.Store(ring)
			st.Changed()
		}
		return err
	}})
}

// openRing reads the keys that encrypt secrets. It returns nil if no key file is
// configured.
func openRing(c *configs.Node) (*secret.Ring, error) {
	if c.SecretsKeyFile == "" {
		return nil, nil
	}
	raw, err := configs.ReadSecretsKeys(c.SecretsKeyFile)
	if err != nil {
		return nil, err
	}
	var keys []*secret.Key
	for _, r := range raw {
		k, err := secret.NewKey(r)
		if err != nil {
			return nil, fmt.Errorf("reading %s: %w", c.SecretsKeyFile, err)
		}
		keys = append(keys, k)
	}
	ring := secret.NewRing(keys[0], keys[1:]...)
	return &ring, nil
}

// Changed reloads the tokens, and recompiles the plan if its secrets have changed.
func (st *Store) Changed() {
	st.ReloadTokens()
	st.plans.FollowSecrets()
}

// origin returns the metadata for the next version of a key.
func (st *Store) origin(key string, t api.Terms) secret.Origin {
	version := uint64(0)
	for _, e := range st.members.Replicas.Secrets.Of(key) {
		version = max(version, e.Record.Version.Major)
	}
	return secret.Origin{Version: version + 1, At: time.Now().UTC(), By: t.By, Author: string(st.members.Replicas.Id())}
}

// commit signs, stores and delivers a new version of a secret or token.
func (st *Store) commit(ctx context.Context, key string, item replica.Sealed, t api.Terms) (api.Change, error) {
	out := api.Change{
		Kind: kindOfKey(key), Object: key, At: time.Now().UTC(), By: t.By, Reason: t.Reason,
		Node: st.Config.Name, Wait: t.Wait, DryRun: t.DryRun, Reached: true,
	}
	if t.DryRun {
		return out, nil
	}
	body, version, err := item.Encode()
	if err != nil {
		return out, api.Errorf(api.Invalid, "%v", err)
	}
	r := st.members.Replicas
	if err := members.KeepFirst(st.members, replica.SecretBlob, r.Secrets, t.Bypass, members.Draft{Key: key, Version: cluster.Version{Major: version}, Body: body}); err != nil {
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
	c, err := st.delivery.Deliver(replica.KindSecret, [][]byte{message}, out, err == nil)
	if err != nil {
		return out, err
	}
	return c.Await(ctx, t.Wait, t.Timeout), nil
}

func kindOfKey(key string) string {
	if len(key) > len(replica.TokenPrefix) && key[:len(replica.TokenPrefix)] == replica.TokenPrefix {
		return "token"
	}
	return "secret"
}
