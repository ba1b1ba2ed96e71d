package geo

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

// testCache returns an empty cache.
func testCache(t testing.TB) *cache {
	return &cache{dir: CacheDir(t.TempDir()), log: slog.New(slog.DiscardHandler)}
}

func loadSlot(t testing.TB, path string, from source, c *cache) slot {
	t.Helper()
	s, changed, err := slot{Path: path, from: from}.load(c)
	if err != nil || !changed {
		t.Fatalf("loading %s: got changed %v, error %v", path, changed, err)
	}
	return s
}

func sameSlot(a, b slot) bool {
	return a.Database == b.Database && slices.Equal(a.layer.facts, b.layer.facts) &&
		slices.Equal(listed(a.layer.ipv4), listed(b.layer.ipv4)) && slices.Equal(listed(a.layer.ipv6), listed(b.layer.ipv6))
}

func cacheFiles(dir string) (names []string) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

func encoded(t testing.TB, file []byte, digest string) []byte {
	l, about, err := readDatabase(file, 1)
	if err != nil {
		t.Fatal(err)
	}
	about.built = time.Unix(1e9, 0)
	var out bytes.Buffer
	if err := encodeLayer(&out, digest, l, about); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func TestCachedLayerEqualsTheDatabase(t *testing.T) {
	for _, path := range cityDatabases(t, 1000) {
		c := testCache(t)
		digest := loadSlot(t, path, 1, c).SHA256
		if l, _ := c.load(digest, 1); l == nil {
			t.Fatalf("%s was not cached", path)
		}
		// The database has moved to another position in the list.
		if !sameSlot(loadSlot(t, path, 2, c), loadSlot(t, path, 2, &cache{})) {
			t.Errorf("%s: the cached layer differs from the database", path)
		}
	}
}

// TestCacheIsUsed plants other data under the name of the database.
func TestCacheIsUsed(t *testing.T) {
	c := testCache(t)
	path := write(t, t.TempDir(), "geo.mmdb", fixtures(t)["MaxMind"])
	digest := loadSlot(t, path, 1, c).SHA256
	write(t, c.dir, digest+cacheSuffix, encoded(t, fixtures(t)["IPinfo"], digest))
	if got := loadSlot(t, path, 1, c).Layout; got != "IPinfo" {
		t.Errorf("got layout %s, want IPinfo from the cache", got)
	}
}

func TestDamagedCacheIsReplaced(t *testing.T) {
	c := testCache(t)
	path := write(t, t.TempDir(), "geo.mmdb", fixtures(t)["MaxMind"])
	want := loadSlot(t, path, 1, c)
	good, err := os.ReadFile(c.path(want.SHA256))
	if err != nil {
		t.Fatal(err)
	}
	flipped := bytes.Clone(good)
	flipped[len(good)-30] ^= 1
	for name, file := range map[string][]byte{
		"empty": {}, "truncated": good[:len(good)/2], "zeros": make([]byte, len(good)), "flipped bit": flipped,
		"of another database": encoded(t, fixtures(t)["IPinfo"], "other"),
		"of another version":  withChecksum(bytes.Replace(good[:len(good)-crc32.Size], fmt.Appendf(nil, "cache %d", cacheVersion), []byte("cache 0"), 1)),
	} {
		write(t, c.dir, want.SHA256+cacheSuffix, file)
		if !sameSlot(loadSlot(t, path, 1, c), want) {
			t.Errorf("%s: the result differs from the database", name)
		}
		if got, _ := os.ReadFile(c.path(want.SHA256)); !bytes.Equal(got, good) {
			t.Errorf("%s: the file was not replaced", name)
		}
	}
}

func TestCacheThatCannotBeWritten(t *testing.T) {
	c := testCache(t)
	write(t, filepath.Dir(c.dir), filepath.Base(c.dir), []byte("not a directory"))
	path := write(t, t.TempDir(), "geo.mmdb", fixtures(t)["MaxMind"])
	if !sameSlot(loadSlot(t, path, 1, c), loadSlot(t, path, 1, &cache{})) {
		t.Error("the result differs from the database")
	}
}

func TestCacheFollowsTheDatabases(t *testing.T) {
	dir := t.TempDir()
	o := Options{Databases: []string{write(t, dir, "geo.mmdb", fixtures(t)["MaxMind"])}, CacheDir: CacheDir(dir)}
	readOnly := o
	readOnly.CacheReadOnly = true
	mustOpen(t, readOnly)
	if _, err := os.Stat(o.CacheDir); err == nil {
		t.Error("a read-only cache was created")
	}

	s := mustOpen(t, o)
	old := cacheFiles(o.CacheDir)
	write(t, dir, "geo.mmdb", mmdb(t, "test", time.Now(), network{"11.0.0.0/24", maxMind("FR", "", nil)}))
	if got := mustOpen(t, readOnly).Describe(addr("11.0.0.1")).Geo; got != "FR" {
		t.Errorf("after the database was replaced: got %s, want FR", got)
	}
	if got := cacheFiles(o.CacheDir); len(got) != 1 || !slices.Equal(got, old) {
		t.Errorf("a read-only cache changed from %v to %v", old, got)
	}

	write(t, o.CacheDir, old[0]+".12345", []byte("left by a crash"))
	if err := s.Reload(); err != nil {
		t.Fatal(err)
	}
	if got, want := cacheFiles(o.CacheDir), []string{s.Databases()[0].SHA256 + cacheSuffix}; !slices.Equal(got, want) {
		t.Errorf("after a reload: got files %v, want %v", got, want)
	}

	mustOpen(t, Options{CacheDir: o.CacheDir})
	if _, err := os.Stat(o.CacheDir); err == nil {
		t.Errorf("without databases the cache remains, with %v", cacheFiles(o.CacheDir))
	}
}

func TestCacheVersion(t *testing.T) {
	sum := sha256.New()
	for _, layout := range []string{"MaxMind", "DB-IP", "IPinfo"} {
		file := encoded(t, randomDatabase(t, layout, 90), "")
		sum.Write(file[1+len(cacheKey("")) : len(file)-crc32.Size])
	}
	const want = "version 1: 951bd83d291e4b8a"
	if got := fmt.Sprintf("version %d: %.8x", cacheVersion, sum.Sum(nil)); got != want {
		t.Errorf("got %q, want %q: cache files have changed, so raise cacheVersion and update this test", got, want)
	}
}

func withChecksum(body []byte) []byte {
	return binary.BigEndian.AppendUint32(slices.Clip(body), crc32.ChecksumIEEE(body))
}

// useCacheFile decodes a file whose checksum is right, and uses what is accepted.
func useCacheFile(t *testing.T, body []byte) {
	l, _, err := decodeLayer(withChecksum(body), "digest", 1)
	if err != nil {
		return
	}
	for _, family := range []steps{l.ipv4, l.ipv6} {
		for s := range family.all().each() {
			if got := family.find(s.start); got != s.value || int(got) >= len(l.facts) {
				t.Fatalf("at %x: got %d, want %d and less than %d", s.start, got, s.value, len(l.facts))
			}
		}
	}
}

func TestCacheFileWithFlippedBits(t *testing.T) {
	good := encoded(t, fixtures(t)["MaxMind"], "digest")
	for bit := range 8 * (len(good) - crc32.Size) {
		file := bytes.Clone(good)
		file[bit/8] ^= 1 << (bit % 8)
		if _, _, err := decodeLayer(file, "digest", 1); err == nil {
			t.Errorf("a flip of bit %d was not noticed", bit)
		}
		useCacheFile(t, file[:len(file)-crc32.Size])
	}
}

func FuzzCacheFile(f *testing.F) {
	good := encoded(f, fixtures(f)["MaxMind"], "digest")
	f.Add(good[:len(good)-crc32.Size])
	f.Fuzz(useCacheFile)
}

// BenchmarkStart measures what a node does with its databases before it answers.
// To use real files, add -databases FILE,FILE.
func BenchmarkStart(b *testing.B) {
	paths := cityDatabases(b, 50_000)
	for _, start := range []struct{ name, cache string }{{"first", ""}, {"restart", CacheDir(b.TempDir())}} {
		o := Options{Databases: paths, CacheDir: start.cache}
		for _, places := range []int{2, 9} {
			b.Run(fmt.Sprintf("%s/places=%d", start.name, places), func(b *testing.B) {
				mustOpen(b, o)
				b.ReportAllocs()
				for b.Loop() {
					mustTable(b, mustOpen(b, o), randomPlaces(places), nil)
				}
			})
		}
	}
}
