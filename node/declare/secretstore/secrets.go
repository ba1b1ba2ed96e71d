package secretstore

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/internal/catalogue"
	"meridian/internal/redact"
	"meridian/internal/storage/secret"
	"meridian/node/base/problems"
	"meridian/node/state/snapshot"
)

// Secrets lists the secrets by name.
func (st *Store) Secrets(context.Context) ([]api.Secret, error) {
	var out []api.Secret
	for _, name := range st.values.names() {
		if s, exists := st.values.find(name); exists {
			out = append(out, st.showSecret(&s))
		}
	}
	return out, nil
}

func (st *Store) showSecret(s *secret.Secret) api.Secret {
	out := api.Secret{Name: string(s.Name), Kind: "value", Version: int(s.Version), Created: s.Created.UTC(), By: s.By} //nolint:gosec // counts changes
	out.Used, out.HasPrevious = st.referencesTo(out.Name), len(s.Previous) > 0
	if st.values.Ring() == nil {
		out.Fingerprint = "unknown: this node has no node.secretsKeyFile"
		return out
	}
	clear, err := st.values.Ring().Open(*s)
	if err != nil {
		out.Fingerprint = "unknown: " + err.Error()
		return out
	}
	out.Fingerprint = st.values.Ring().Current().Fingerprint(s.Name, clear)
	return out
}

// SetSecret stores a new version of a secret. If value is nil, it generates a random
// printable value and returns it in the result. It rejects a value that the plan cannot
// use. It also refuses to generate a value for a name that neither exists nor appears
// in the plan, since that is probably a typo.
func (st *Store) SetSecret(ctx context.Context, name string, value []byte, t api.ChangeOptions) (api.Change, error) {
	parsed, err := secret.ParseName(name)
	if err != nil {
		return api.Change{}, api.Errorf(api.Invalid, "%v", err)
	}
	if st.values.Ring() == nil {
		return api.Change{}, api.Errorf(api.Conflict, "node %s cannot store secrets because it has no encryption key; set node.secretsKeyFile in its node file", st.opts.Node)
	}
	old, exists := st.values.find(name)
	made := ""
	if value == nil {
		if !exists && len(st.referencesTo(name)) == 0 {
			return api.Change{}, api.Errorf(api.NotFound, "secret %q does not exist and is not referenced by the plan; run meridian secret list to see the names", name)
		}
		made = rand.Text() + rand.Text()
		value = []byte(made)
	}
	if err := st.plans.CheckSecret(name, string(value)); err != nil {
		return api.Change{}, err
	}
	out, err := st.Put(ctx, old, parsed, value, t)
	if err == nil && !t.DryRun {
		out.Clear = made
	}
	if err == nil && len(bytes.TrimSpace(value)) < redact.MinLength {
		out.Notes = append(out.Notes, fmt.Sprintf(
			"the value is shorter than %d bytes, so it is not masked if an error message quotes it", redact.MinLength))
	}
	return out, err
}

// Put encrypts a value and sends it to all nodes, without checking it against
// the plan. It keeps the value of old, which may be zero, for a rollback.
func (st *Store) Put(ctx context.Context, old secret.Secret, name secret.Name, value []byte, t api.ChangeOptions,
) (api.Change, error) {
	key := SecretPrefix + string(name)
	s, err := st.values.Ring().Replace(old, name, value, st.origin(key, t))
	if err != nil {
		return api.Change{}, api.Errorf(api.Invalid, "%v", err)
	}
	return st.commit(ctx, key, Sealed{Secret: &s}, t)
}

// RollbackSecret restores the previous value of a secret, and discards the current one.
func (st *Store) RollbackSecret(ctx context.Context, name string, t api.ChangeOptions) (api.Change, error) {
	s, _ := st.values.find(name)
	if len(s.Previous) == 0 || st.values.Ring() == nil {
		return api.Change{}, api.Errorf(api.Conflict, "node %s has no previous value of secret %q", st.opts.Node, name)
	}
	value, err := st.values.Ring().OpenPrevious(s)
	if err != nil {
		return api.Change{}, api.Errorf(api.Conflict, "%v", err)
	}
	if err := st.plans.CheckSecret(name, string(value)); err != nil {
		return api.Change{}, err
	}
	return st.Put(ctx, secret.Secret{}, s.Name, value, t)
}

// referencesTo lists the places where the active plan references a secret.
func (st *Store) referencesTo(name string) []string {
	if l := st.opts.Live(); l != nil {
		return l.Service.SecretPlaces[name]
	}
	return nil
}

// DeleteSecret deletes a secret on all nodes, unless the plan references it.
func (st *Store) DeleteSecret(ctx context.Context, name string, t api.ChangeOptions) (api.Change, error) {
	if places := st.referencesTo(name); len(places) > 0 {
		return api.Change{}, api.Errorf(api.Conflict, "secret %q cannot be deleted because the plan references it at %s; remove the references first, or set a new value instead", name, strings.Join(places, ", "))
	}
	if s, exists := st.values.find(name); exists {
		gone := secret.Delete(s.Name, st.origin(SecretPrefix+name, t))
		return st.commit(ctx, SecretPrefix+name, Sealed{Secret: &gone}, t)
	}
	return api.Change{}, api.Errorf(api.NotFound, "secret %q does not exist; run meridian secret list to see the names", name)
}

// SecretProblems reports secrets that the plan references but that are missing or have
// values that it cannot use, and secrets that were changed concurrently.
func (st *Store) SecretProblems(l *snapshot.Live, add problems.Add) {
	if why := st.plans.RecompileError(); why != "" {
		add(catalogue.PlanNotRenewed, "plan", "the plan cannot use the latest secret values, so requests are served with the previous ones: %s", why)
	}
	for _, name := range slices.Sorted(maps.Keys(l.UnusableSecrets)) {
		add(catalogue.SecretMissing, "secret/"+name, "%s references the secret %s, but %s, so everything that depends on it is unavailable. To set it, run: meridian secret set %s < FILE",
			strings.Join(l.Service.SecretPlaces[name], ", "), name, l.UnusableSecrets[name], name)
	}
	for _, name := range st.values.names() {
		if all := st.values.versions(name); len(all) > 1 {
			add(catalogue.SecretConflict, SecretPrefix+name,
				"secret %s was changed concurrently on different nodes. It has the value %s, but was also %s. "+
					"To confirm or replace the value, run: meridian secret set %s < FILE",
				name, st.describeChanges(all[:1]), st.describeChanges(all[1:]), name)
		}
	}
}

// describeChanges says who wrote each version, where and when.
func (st *Store) describeChanges(versions []secret.Secret) string {
	var out []string
	for _, s := range versions {
		node := st.opts.NameOf(cluster.NodeID(s.Author))
		out = append(out, fmt.Sprintf("%s on %s at %s", Sealed{Secret: &s}.describe().Detail, node, s.Created.Format(time.RFC3339)))
	}
	return strings.Join(out, ", and ")
}
