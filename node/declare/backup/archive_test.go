package backup

import (
	"archive/tar"
	"bytes"
	"io"
	"testing"

	"meridian/node/base/replica"
)

// endingWithHeader returns an archive that ends after the header of an entry, so reading that
// entry's data fails with an unexpected EOF.
func endingWithHeader(t *testing.T, withManifest bool, name string, size int64) []byte {
	t.Helper()
	var out bytes.Buffer
	w := newWriter(&out)
	if withManifest {
		tables := []replica.TableSnapshot{{File: "small"}, {File: "large", Large: true}}
		w.addJSON(manifestEntry, manifest{
			Format: formatName, Version: formatVersion, Records: replica.Snapshot{Label: replica.SoloLabel, Tables: tables},
		})
	}
	check(t, w.tar.WriteHeader(&tar.Header{Name: name, Size: size}))
	check(t, w.gzip.Close())
	return out.Bytes()
}

func TestEntryIsRefusedBeforeItIsRead(t *testing.T) {
	const large = 1000 << 20
	for _, tt := range []struct {
		withManifest bool
		name         string
		size         int64
		want         string
	}{
		{false, "disk.img", large, `not a Meridian backup: it begins with "disk.img"`},
		{false, "README", 1, `not a Meridian backup: it begins with "README"`},
		{false, manifestEntry, large, "the limit is 16777216"},
		{true, planEntry, large, "the limit is 134217728"},
		{true, recordsDir + "small", large, "the limit is 134217728"},
		{true, recordsDir + "unlisted", large, "the limit is 134217728"},
		{true, stateDir + "report-1", large, "the limit is 134217728"},
		{true, sumsEntry, large, "the limit is 134217728"},
		{true, recordsDir + "large", maxLargeTable + 1, "the limit is 1073741824"},
		{true, recordsDir + "large", maxOtherEntry + 1, io.EOF.Error()}, // allowed
	} {
		archive := endingWithHeader(t, tt.withManifest, tt.name, tt.size)
		wantError(t, restoreInto(t, t.TempDir(), archive), tt.want)
		_, err := Verify(bytes.NewReader(archive))
		wantError(t, err, tt.want)
	}
}

func TestEntriesInMemoryAreLimitedTogether(t *testing.T) {
	for name, want := range map[string]string{
		recordsDir + "small": "the plan and the records exceed", stateDir + "report-1": io.EOF.Error(),
	} {
		r, err := newReader(bytes.NewReader(endingWithHeader(t, true, name, 100)))
		check(t, err)
		r.inMemory = maxInMemory - 99
		wantError(t, r.each(func(string, []byte) error { return nil }), want)
	}
}
