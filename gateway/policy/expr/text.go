package expr

import (
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// stringMembers returns the members of System.String.

func stringMembers() []member {
	test := func(has func(s, part string) bool) function {
		return func(_ *frame, a []Value) Value { return boolean(has(fold(a[0].s, a[2]), fold(a[1].String(), a[2]))) }
	}
	contains, starts, ends := test(strings.Contains), test(strings.HasPrefix), test(strings.HasSuffix)
	index := func(_ *frame, a []Value) Value { return indexOf(a[0].s, a[1].String(), a[2].n, a[3]) }
	last := func(_ *frame, a []Value) Value {
		s := fold(a[0].s, a[2])
		return indexUnits(s, strings.LastIndex(s, fold(a[1].String(), a[2])))
	}
	equal := func(_ *frame, a []Value) Value { return boolean(equalText(a[0], a[1], a[2])) }
	compare := func(_ *frame, a []Value) Value { return integer(compareText(a[0], a[1], a[2])) }
	replace := func(f *frame, a []Value) Value { return Text(replaced(f, a[0].s, a[1].String(), a[2].String())) }
	join := func(f *frame, a []Value) Value { return Text(joinTexts(f, a[0].s, a[1])) }
	concat := func(f *frame, a []Value) Value { return Text(joinTexts(f, "", a[0])) }
	same := func(_ *frame, a []Value) Value { return a[0] }
	rows := []member{
		{"new(char c, int count)", func(f *frame, a []Value) Value { return Text(repeated(f, a[0], a[1].n)) }},
		{"new(char[] value)", func(f *frame, a []Value) Value { return f.newString(strings.Join(separators(a[0]), "")) }},
		{"Length int", func(_ *frame, a []Value) Value { return integer(utf16Len(a[0].s)) }},
		{"Contains(string! value, StringComparison comparisonType = 4) bool", contains},
		{"Contains(char value, StringComparison comparisonType = 4) bool", contains},
		{"StartsWith(string! value, StringComparison comparisonType = 4) bool", starts},
		{"StartsWith(char value, StringComparison comparisonType = 4) bool", starts},
		{"EndsWith(string! value, StringComparison comparisonType = 4) bool", ends},
		{"EndsWith(char value, StringComparison comparisonType = 4) bool", ends},
		{"Equals(string value, StringComparison comparisonType = 4) bool", equal},
		{"CompareTo(string value) int", func(_ *frame, a []Value) Value { return integer(compareText(a[0], a[1], Value{})) }},
		{"IndexOf(string! value, int startIndex = 0, StringComparison comparisonType = 4) int", index},
		{"IndexOf(char value, int startIndex = 0, StringComparison comparisonType = 4) int", index},
		{"IndexOf(string! value, StringComparison comparisonType) int", func(_ *frame, a []Value) Value { return indexOf(a[0].s, a[1].s, 0, a[2]) }},
		{"IndexOfAny(char[] anyOf) int", func(_ *frame, a []Value) Value {
			return indexUnits(a[0].s, strings.IndexAny(a[0].s, strings.Join(separators(a[1]), "")))
		}},
		{"LastIndexOf(string! value, StringComparison comparisonType = 4) int", last},
		{"LastIndexOf(char value, StringComparison comparisonType = 4) int", last},
		{"Substring(int startIndex) string", func(_ *frame, a []Value) Value {
			return Text(substring(a[0].s, a[1].n, int64(utf16Len(a[0].s))-a[1].n))
		}},
		{"Substring(int startIndex, int length) string", func(_ *frame, a []Value) Value { return Text(substring(a[0].s, a[1].n, a[2].n)) }},
		{"Remove(int startIndex) string", func(_ *frame, a []Value) Value { return Text(removed(a[0].s, a[1].n, int64(utf16Len(a[0].s))-a[1].n)) }},
		{"Remove(int startIndex, int count) string", func(_ *frame, a []Value) Value { return Text(removed(a[0].s, a[1].n, a[2].n)) }},
		{"Insert(int startIndex, string! value) string", func(f *frame, a []Value) Value { return f.newString(inserted(a[0].s, a[1].n, a[2].s)) }},
		{"Replace(string! oldValue, string newValue) string", replace},
		{"Replace(char oldChar, char newChar) string", replace},
		{"ToCharArray() char[]", func(f *frame, a []Value) Value {
			f.step(len(a[0].s))
			return object(kChars, &list{charItems(a[0].s)})
		}},
		{"ToString(IFormatProvider provider = null) string", same},
		{"Normalize() string", same},
		{"Split(params char[] separator) string[]", func(f *frame, a []Value) Value { return split(f, a[0].s, separators(a[1]), 0, 0) }},
		{"Trim(params char[] trimChars) string", func(_ *frame, a []Value) Value { return Text(trimmed(a, true, true)) }},
		{"TrimStart(params char[] trimChars) string", func(_ *frame, a []Value) Value { return Text(trimmed(a, true, false)) }},
		{"TrimEnd(params char[] trimChars) string", func(_ *frame, a []Value) Value { return Text(trimmed(a, false, true)) }},
		{"ToLower() string", bind(strings.ToLower)},
		{"ToUpper() string", bind(strings.ToUpper)},
		{"ToLowerInvariant() string", bind(strings.ToLower)},
		{"ToUpperInvariant() string", bind(strings.ToUpper)},
		{"PadLeft(int totalWidth, char paddingChar = 32) string", func(f *frame, a []Value) Value { return f.newString(padding(f, a) + a[0].s) }},
		{"PadRight(int totalWidth, char paddingChar = 32) string", func(f *frame, a []Value) Value { return f.newString(a[0].s + padding(f, a)) }},
		{"static Empty string", fixed(Text(""))},
		{"static IsNullOrEmpty(string value) bool", func(_ *frame, a []Value) Value { return boolean(a[0].s == "") }},
		{"static IsNullOrWhiteSpace(string value) bool", func(_ *frame, a []Value) Value { return boolean(strings.TrimSpace(a[0].s) == "") }},
		{"static Equals(string a, string b, StringComparison comparisonType = 4) bool", equal},
		{"static Compare(string a, string b, StringComparison comparisonType = 0) int", compare},
		{"static Compare(string a, string b, bool ignoreCase) int", compare},
		{"static CompareOrdinal(string a, string b) int", func(_ *frame, a []Value) Value { return integer(compareText(a[0], a[1], Value{n: ordinalCase})) }},
		{"static Copy(string a) string", same},
		{"static Concat(params object[] values) string", concat},
		{"static Concat(IEnumerable values) string", concat},
		{"static Join(string separator, params object[] values) string", join},
		{"static Join(string separator, IEnumerable values) string", join},
		{"static Format(string! format, params object[] args) string", func(f *frame, a []Value) Value { return Text(composite(f, a[0].s, items(f, a[1]))) }},
		{"static Format(IFormatProvider provider, string! format, params object[] args) string", func(f *frame, a []Value) Value {
			return Text(composite(f, a[1].s, items(f, a[2])))
		}},
	}
	for _, t := range []string{"char", "char[]", "string", "string[]"} {
		rows = append(rows, []member{
			{"Split(" + t + " separator, StringSplitOptions options = 0) string[]", func(f *frame, a []Value) Value {
				return split(f, a[0].s, separators(a[1]), 0, a[2].n)
			}},
			{"Split(" + t + " separator, int count, StringSplitOptions options = 0) string[]", func(f *frame, a []Value) Value {
				return split(f, a[0].s, separators(a[1]), max(a[2].int(), 1), a[3].n)
			}},
		}...)
	}
	return append(rows, credentialMembers()...)
}

// ordinalCase is the value of .NET's StringComparison.Ordinal.
//
// In that enumeration, the odd values ignore case. A bool ignoreCase argument is stored as 0 or 1,
// so the same code handles it. All culture-sensitive comparisons use the invariant culture.
const ordinalCase = 4

func ignoresCase(comparison Value) bool { return comparison.n&1 == 1 }

// fold converts s to upper case if the comparison ignores case.
func fold(s string, comparison Value) string {
	if ignoresCase(comparison) {
		return strings.ToUpper(s)
	}
	return s
}

func equalText(a, b, comparison Value) bool {
	if a.k == kNull || b.k == kNull {
		return a.k == b.k
	}
	return a.s == b.s || ignoresCase(comparison) && strings.EqualFold(a.s, b.s)
}

// compareText compares two strings according to a .NET StringComparison. If the strings differ only
// in case, a culture-sensitive comparison sorts lower case first.
func compareText(a, b, comparison Value) int {
	switch {
	case a.k == kNull || b.k == kNull:
		return nullOrder(a, b)
	case comparison.n == ordinalCase:
		return strings.Compare(a.s, b.s)
	}
	n := strings.Compare(strings.ToLower(a.s), strings.ToLower(b.s))
	if n == 0 && !ignoresCase(comparison) {
		n = strings.Compare(b.s, a.s)
	}
	return n
}

// nullOrder puts null before everything else.
func nullOrder(a, b Value) int { return boolean(a.k != kNull).int() - boolean(b.k != kNull).int() }

func indexOf(s, part string, from int64, comparison Value) Value {
	if from < 0 || from > int64(utf16Len(s)) {
		panic(indexError("startIndex"))
	}
	s = fold(s, comparison)
	start := byteOffset(s, int(from))
	i := strings.Index(s[start:], fold(part, comparison))
	if i >= 0 {
		i += start
	}
	return indexUnits(s, i)
}

func substring(s string, from, n int64) string {
	size := int64(utf16Len(s))
	switch {
	case from < 0:
		panic(rangeError("StartIndex cannot be less than zero.", "startIndex"))
	case from > size:
		panic(rangeError("startIndex cannot be larger than length of string.", "startIndex"))
	case n < 0:
		panic(rangeError("Length cannot be less than zero.", "length"))
	case from+n > size:
		panic(rangeError("Index and length must refer to a location within the string.", "length"))
	}
	return sliceUTF16(s, int(from), int(from+n))
}

func removed(s string, from, n int64) string {
	size := int64(utf16Len(s))
	if from < 0 || n < 0 {
		panic(rangeError("StartIndex cannot be less than zero.", "startIndex"))
	}
	if from+n > size {
		panic(rangeError("Index and count must refer to a location within the string.", "count"))
	}
	return sliceUTF16(s, 0, int(from)) + sliceUTF16(s, int(from+n), int(size))
}

func inserted(s string, at int64, text string) string {
	size := utf16Len(s)
	if at < 0 || at > int64(size) {
		panic(rangeError("Specified argument was out of the range of valid values.", "startIndex"))
	}
	return sliceUTF16(s, 0, int(at)) + text + sliceUTF16(s, int(at), size)
}

func replaced(f *frame, s, old, with string) string {
	if old == "" {
		panic(fail(Argument, "String cannot be of zero length.\r\nParameter name: oldValue"))
	}
	if n := strings.Count(s, old); n > 0 {
		f.chargeBytes(len(s) + n*(len(with)-len(old)))
	}
	return strings.ReplaceAll(s, old, with)
}

// repeated returns c repeated n times.
func repeated(f *frame, c Value, n int64) string {
	if n < 0 {
		panic(rangeError("'count' must be non-negative.", "count"))
	}
	s := c.String()
	f.chargeBytes(int(min(n, 1<<40)) * len(s))
	return strings.Repeat(s, int(n))
}

// padding returns the fill for PadLeft and PadRight. The arguments are the string, the total width
// and the fill character.
func padding(f *frame, a []Value) string {
	if a[1].n < 0 {
		panic(rangeError("Non-negative number required.", "totalWidth"))
	}
	return repeated(f, a[2], max(0, a[1].n-int64(utf16Len(a[0].s))))
}

// separators converts a char, a string or an array of either to a list of strings.
func separators(v Value) []string {
	switch o := v.o.(type) {
	case []string:
		return o
	case *list:
		out := make([]string, len(o.items))
		for i, it := range o.items {
			out[i] = it.String()
		}
		return out
	}
	return []string{v.String()}
}

func trimmed(a []Value, left, right bool) string {
	in := unicode.IsSpace
	if set := strings.Join(separators(a[1]), ""); set != "" {
		in = func(r rune) bool { return strings.ContainsRune(set, r) }
	}
	s := a[0].s
	if left {
		s = strings.TrimLeftFunc(s, in)
	}
	if right {
		s = strings.TrimRightFunc(s, in)
	}
	return s
}

// The bits of StringSplitOptions.
const (
	splitNoEmpties = 1
	splitTrims     = 2
)

// split splits s at the separators; without a separator it splits at white
// space. limit is the maximum number of parts, 0 for no limit.
func split(f *frame, s string, seps []string, limit int, options int64) Value {
	f.chargeBytes(len(s))
	parts := []string{}
	add := func(part string) {
		if options&splitTrims != 0 {
			part = strings.TrimSpace(part)
		}
		if part != "" || options&splitNoEmpties == 0 {
			parts = append(parts, part)
		}
	}
	at, size := nextSeparator(s, seps)
	for at >= 0 && (limit == 0 || len(parts) < limit-1) {
		f.step(1)
		add(s[:at])
		s = s[at+size:]
		at, size = nextSeparator(s, seps)
	}
	for at == 0 && options&splitNoEmpties != 0 { // skip empty entries before the last part
		s = s[size:]
		at, size = nextSeparator(s, seps)
	}
	add(s)
	return stringsOf(parts)
}

// nextSeparator finds the first separator in s; at is -1 if there is none.
func nextSeparator(s string, seps []string) (at, size int) {
	at = -1
	white := true
	for _, sep := range seps {
		if sep == "" {
			continue
		}
		white = false
		window := s
		if at >= 0 {
			window = s[:min(len(s), at+len(sep)-1)]
		}
		if i := strings.Index(window, sep); i >= 0 {
			at, size = i, len(sep)
		}
	}
	if white {
		if at = strings.IndexFunc(s, unicode.IsSpace); at >= 0 {
			_, size = utf8.DecodeRuneInString(s[at:])
		}
	}
	return at, size
}

// joinTexts implements string.Join.
func joinTexts(f *frame, sep string, v Value) string {
	if v.k == kNull {
		panic(nullArgument("values"))
	}
	list := items(f, v)
	texts := make([]string, len(list))
	for i, it := range list {
		texts[i] = it.String()
		f.chargeBytes(len(texts[i]) + len(sep))
	}
	return strings.Join(texts, sep)
}

// Strings are stored as UTF-8, but C# lengths and indexes count UTF-16 code units. Splitting a
// surrogate pair produces U+FFFD.

func utf16Of(s string) []uint16 { return utf16.Encode([]rune(s)) }

// utf16Len returns the length of s in UTF-16 code units.
func utf16Len(s string) int {
	n := 0
	for _, r := range s {
		n += utf16.RuneLen(r)
	}
	return n
}

// byteOffset returns the byte offset of code unit n of s. n is in range.
func byteOffset(s string, n int) int {
	for i, r := range s {
		if n <= 0 {
			return i
		}
		n -= utf16.RuneLen(r)
	}
	return len(s)
}

// sliceUTF16 returns the code units [from, to) of s; both are in range.
func sliceUTF16(s string, from, to int) string {
	if ascii(s) {
		return s[from:to]
	}
	return string(utf16.Decode(utf16Of(s)[from:to]))
}

// indexUnits converts a byte offset to code units; -1 stays -1.
func indexUnits(s string, i int) Value {
	if i < 0 {
		return integer(i)
	}
	return integer(utf16Len(s[:i]))
}

func charItems(s string) []Value {
	u := utf16Of(s)
	out := make([]Value, len(u))
	for i, c := range u {
		out[i] = char(c)
	}
	return out
}

// builder is a StringBuilder.
type builder struct{ text []byte }

// String returns the text.
func (b *builder) String() string { return string(b.text) }

func builderMembers() []member {
	appended := func(text func(f *frame, a []Value) string) function {
		return func(f *frame, a []Value) Value {
			b, s := a[0].o.(*builder), text(f, a)
			f.chargeBytes(len(s))
			b.text = append(b.text, s...)
			return a[0]
		}
	}
	changed := func(text func(f *frame, s string, a []Value) string) function {
		return func(f *frame, a []Value) Value {
			b := a[0].o.(*builder)
			b.text = []byte(text(f, string(b.text), a))
			f.chargeBytes(len(b.text))
			return a[0]
		}
	}
	return []member{
		{"new(string value = null)", func(f *frame, a []Value) Value {
			f.chargeBytes(len(a[0].s))
			return object(kBuilder, &builder{[]byte(a[0].s)})
		}},
		{"new(int capacity)", func(*frame, []Value) Value { return object(kBuilder, &builder{}) }},
		{"Length int", func(f *frame, a []Value) Value {
			s := a[0].String()
			f.step(len(s) / scanBytesPerStep)
			return integer(utf16Len(s))
		}},
		{"Append(object value) this", appended(func(_ *frame, a []Value) string { return a[1].String() })},
		{"Append(char value, int repeatCount) this", appended(func(f *frame, a []Value) string { return repeated(f, a[1], a[2].n) })},
		{`AppendLine(string value = "") this`, appended(func(_ *frame, a []Value) string { return a[1].s + "\r\n" })},
		{"AppendFormat(string! format, params object[] args) this", appended(func(f *frame, a []Value) string { return composite(f, a[1].s, items(f, a[2])) })},
		{"Insert(int index, string! value) this", changed(func(_ *frame, s string, a []Value) string { return inserted(s, a[1].n, a[2].s) })},
		{"Replace(string! oldValue, string newValue) this", changed(func(f *frame, s string, a []Value) string { return replaced(f, s, a[1].s, a[2].s) })},
		{"Remove(int startIndex, int length) this", changed(func(_ *frame, s string, a []Value) string { return removed(s, a[1].n, a[2].n) })},
		{"Clear() this", changed(func(*frame, string, []Value) string { return "" })},
	}
}

func encodingMembers() []member {
	rows := []member{
		{"new()", fixed(object(kEncoding, "UTF8"))},
		{"GetBytes(string! s) byte[]", func(f *frame, a []Value) Value {
			f.chargeBytes(len(a[1].s))
			return bytesOf(encodeText(a[0].o, a[1].s))
		}},
		{"GetString(byte[]! bytes) string", func(f *frame, a []Value) Value {
			return f.newString(decodeText(a[0].o, f.textBytes(a[1].bytes())))
		}},
		{"GetByteCount(string s) int", func(_ *frame, a []Value) Value { return integer(len(encodeText(a[0].o, a[1].s))) }},
	}
	for _, name := range []string{"UTF8", "ASCII", "Default", "Latin1"} {
		rows = append(rows, member{"static " + name + " Encoding", fixed(object(kEncoding, name))})
	}
	return rows
}

// encodeText is Encoding.GetBytes. Characters that the encoding lacks become question marks.
func encodeText(encoding any, s string) []byte {
	if encoding != "ASCII" && encoding != "Latin1" {
		return []byte(s)
	}
	out := make([]byte, 0, len(s))
	for _, r := range s {
		if r > unicode.MaxLatin1 || r > unicode.MaxASCII && encoding == "ASCII" {
			r = '?'
		}
		out = append(out, byte(r))
	}
	return out
}

// decodeText is Encoding.GetString.
func decodeText(encoding any, data []byte) string {
	if encoding != "Latin1" {
		return strings.ToValidUTF8(string(encodeText(encoding, string(data))), "\ufffd")
	}
	var out strings.Builder
	for _, b := range data {
		out.WriteRune(rune(b))
	}
	return out.String()
}

func cultureMembers() []member {
	invariant := fixed(object(kCulture, ""))
	return []member{{"static InvariantCulture CultureInfo", invariant}, {"static CurrentCulture CultureInfo", invariant}}
}
