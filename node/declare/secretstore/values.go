package secretstore

import (
	"cmp"
	"fmt"
	"slices"
	"sync/atomic"

	"meridian/configs/nodefile"
	"meridian/internal/redact"
	"meridian/internal/storage/secret"
	"meridian/node/base/replica"
)

// Values decrypts secrets. It is separate from Store because the plan compiler needs
// the values, while Store needs the plans. The redactor learns each value before anything
// else can use it.
type Values struct {
	table    *replica.Table[Sealed]
	redactor *redact.Redactor
	ring     atomic.Pointer[secret.Ring] // set by Store.Open
}

// NewValues declares the table of secrets and tokens. It can decrypt secrets once the
// Store that uses it has been opened.
func NewValues(s *replica.Set, r *redact.Redactor) *Values {
	return &Values{table: declare(s), redactor: r}
}

// Ring returns the keys that encrypt secrets, or nil if this node has none.
func (v *Values) Ring() *secret.Ring { return v.ring.Load() }

// Value returns the current value of a secret.
func (v *Values) Value(name string) (value string, ok bool) {
	if s, exists := v.find(name); exists && v.Ring() != nil {
		if clear, err := v.Ring().Open(s); err == nil {
			v.redactor.Learn(name, string(clear))
			return string(clear), true
		}
	}
	return "", false
}

// find returns the version of a secret that is in use, unless it is deleted.
func (v *Values) find(name string) (_ secret.Secret, exists bool) {
	if all := v.versions(name); len(all) > 0 && !all[0].Deleted {
		return all[0], true
	}
	return secret.Secret{}, false
}

// versions returns the versions of a secret that nothing has replaced. There are several if they were
// written concurrently. The first one is in use: it is the latest by its author's clock, but a value
// takes precedence over a deletion, because the plan may have begun to reference it.
func (v *Values) versions(name string) (out []secret.Secret) {
	for _, e := range v.table.Of(SecretPrefix + name) { // sorted in the same way on every node
		out = append(out, *e.Value.Secret)
	}
	rank := map[bool]int{true: 1}
	slices.SortStableFunc(out, func(a, b secret.Secret) int {
		return cmp.Or(rank[a.Deleted]-rank[b.Deleted], b.Created.Compare(a.Created))
	})
	return out
}

// names returns the sorted names of the secrets that have a value.
func (v *Values) names() (out []string) {
	for e := range v.table.All() {
		if s := e.Value.Secret; s != nil && !s.Deleted {
			out = append(out, string(s.Name))
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// OpenRing reads the keys that encrypt secrets. It returns nil if no key file is
// configured.
func OpenRing(keyFile string) (*secret.Ring, error) {
	if keyFile == "" {
		return nil, nil
	}
	raw, err := nodefile.ReadSecretsKeys(keyFile)
	if err != nil {
		return nil, err
	}
	var keys []*secret.Key
	for _, r := range raw {
		k, err := secret.NewKey(r)
		if err != nil {
			return nil, fmt.Errorf("reading %s: %w", keyFile, err)
		}
		keys = append(keys, k)
	}
	ring := secret.NewRing(keys[0], keys[1:]...)
	return &ring, nil
}
