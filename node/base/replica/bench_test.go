package replica

import (
	"fmt"
	"testing"

	"meridian/cluster"
)

func BenchmarkRead(b *testing.B) {
	type value struct{ _ [12]string }
	table := Declare(open(b, b.TempDir(), false, Policy{}).Set, Spec[value]{Records: cluster.RecordType[value]{
		Kind: "value", MaxKeys: 100, Displaces: func(_, _ value) bool { return false },
		Parse: func(cluster.Record) (value, error) { return value{}, nil },
	}})
	for i := range 100 {
		must(table.Any.Commit(b.Context(), Batch{Drafts: []cluster.Draft{draft(fmt.Sprint(i), "text")}}))
	}
	b.Run("Of", func(b *testing.B) {
		for b.Loop() {
			table.Of("7")
		}
	})
	b.Run("Entries", func(b *testing.B) {
		for b.Loop() {
			table.Entries()
		}
	})
	b.Run("All", func(b *testing.B) {
		for b.Loop() {
			table.All()(func(cluster.Entry[value]) bool { return true })
		}
	})
}
