package expr

//go:generate go test -run "^TestManualIsCurrent$" . -update

import (
	"cmp"
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"slices"
	"strconv"
	"strings"
)

// Type is a static C# type. It packs a kind, the element and key kinds of a generic type, and a
// Nullable flag. The zero value is Any (C#'s object), which must be cast before use.
type Type uint32

// kind is the type of a value at run time, and the lowest byte of a Type.
type kind uint8

// Frequently used types. The classes function lists all supported types.
const (
	Any    = Type(kAny)
	Bool   = Type(kBool)
	Int    = Type(kInt)
	Long   = Type(kLong)
	Double = Type(kDouble)
	String = Type(kString)
)

const (
	kAny kind = iota
	kNull

	kBool // value types, from here to kDayOfWeek; numeric kinds go from narrow to wide
	kByte
	kChar
	kInt
	kLong
	kDouble
	kDateTime
	kDateTimeOffset
	kTimeSpan
	kGUID
	kStringComparison // enumerations, from here to kDayOfWeek
	kSplitOptions
	kDateTimeKind
	kMidpoint
	kJSONFormatting
	kBase64Options
	kRegexOptions
	kJTokenType
	kDateTimeStyles
	kNumberStyles
	kURIPartial
	kNameType
	kContentType
	kHashName
	kDayOfWeek

	kString
	kBytes
	kStrings
	kChars
	kInts
	kObjects
	kList
	kDict
	kSeq
	kPair
	kSet
	kRecord // the result of new {…}
	kBuilder
	kComparer
	kException
	kType
	kVoid
	kLambda
	kArray
	kEnumerable
	kConvert
	kMath
	kRandom
	kEncoding
	kCulture
	kBitConverter
	kURI
	kWebUtility
	kRegex
	kMatch
	kGroupCollection
	kMatches // MatchCollection
	kJSONConvert
	kJToken // JSON, from here to kJProperty
	kJObject
	kJArray
	kJValue
	kJProperty
	kHash // hash algorithms, from here to kHMACSHA512
	kMD5
	kSHA1
	kSHA256
	kSHA384
	kSHA512
	kHMACMD5
	kHMACSHA1
	kHMACSHA256
	kHMACSHA384
	kHMACSHA512

	kContext
	kRequest
	kResponse
	kBody
	kHeaders
	kMatched
	kVariables
	kURL
	kAPI
	kOperation
	kDeployment
	kGateway
	kBackend
	kLastError
	kProduct
	kSubscription
	kKeyNames
	kUser
	kGroup
	kGroups
	kBasic
	kJWT
	kCertificate
	kDistinguishedName
	kExtensions
	kExtension
	kOID

	kBad // the type of an expression that failed to compile
)

const nullable Type = 1 << 31

// class describes a supported .NET type. Compile errors show its first short name, and run-time
// exceptions show its full name.
type class struct {
	names   string // separated by spaces
	full    string
	members func() []member
	hash    hasher // set instead of members for a hash algorithm
	values  string // enum member names in numeric order; "Name=n" sets an explicit value
}

// classes returns all supported types, indexed by kind. Returning an array avoids an allocation.
func classes() [kBad + 1]class {
	const crypto = "System.Security.Cryptography."
	return [kBad + 1]class{
		kAny:              {names: "object Object dynamic", full: "System.Object", members: objectMembers},
		kNull:             {names: "<null>", full: ""},
		kBool:             {names: "bool Boolean", full: "System.Boolean", members: boolMembers},
		kByte:             {names: "byte Byte", full: "System.Byte", members: numberMembers},
		kChar:             {names: "char Char", full: "System.Char", members: charMembers},
		kInt:              {names: "int Int32", full: "System.Int32", members: intMembers},
		kLong:             {names: "long Int64 uint UInt32", full: "System.Int64", members: longMembers},
		kDouble:           {names: "double Double float Single decimal Decimal", full: "System.Double", members: doubleMembers},
		kDateTime:         {names: "DateTime", full: "System.DateTime", members: dateMembers},
		kDateTimeOffset:   {names: "DateTimeOffset", full: "System.DateTimeOffset", members: offsetMembers},
		kTimeSpan:         {names: "TimeSpan", full: "System.TimeSpan", members: spanMembers},
		kGUID:             {names: "Guid", full: "System.Guid", members: guidMembers},
		kStringComparison: {names: "StringComparison", full: "System.StringComparison", values: comparisons},
		kSplitOptions:     {names: "StringSplitOptions", full: "System.StringSplitOptions", values: "None RemoveEmptyEntries TrimEntries"},
		kDateTimeKind:     {names: "DateTimeKind", full: "System.DateTimeKind", values: "Unspecified Utc Local"},
		kMidpoint:         {names: "MidpointRounding", full: "System.MidpointRounding", values: "ToEven AwayFromZero"},
		kJSONFormatting:   {names: "Formatting", full: "Newtonsoft.Json.Formatting", values: "None Indented"},
		kBase64Options:    {names: "Base64FormattingOptions", full: "System.Base64FormattingOptions", values: "None InsertLineBreaks"},
		kRegexOptions: {
			names: "RegexOptions", full: "System.Text.RegularExpressions.RegexOptions",
			values: "None IgnoreCase Multiline ExplicitCapture=4 Compiled=8 Singleline=16",
		},
		kJTokenType: {
			names: "JTokenType", full: "Newtonsoft.Json.Linq.JTokenType",
			values: "None Object Array Constructor Property Comment Integer Float String Boolean Null Undefined Date Raw Bytes Guid Uri TimeSpan",
		},
		kDateTimeStyles: {
			names: "DateTimeStyles", full: "System.Globalization.DateTimeStyles",
			values: "None AllowLeadingWhite AllowTrailingWhite AllowInnerWhite=4 AllowWhiteSpaces=7 NoCurrentDateDefault AdjustToUniversal=16 AssumeLocal=32 AssumeUniversal=64 RoundtripKind=128",
		},
		kNumberStyles: {names: "NumberStyles", full: "System.Globalization.NumberStyles", values: "None"},
		kURIPartial:   {names: "UriPartial", full: "System.UriPartial", values: "Scheme Authority Path Query"},
		kNameType: {
			names: "X509NameType", full: "System.Security.Cryptography.X509Certificates.X509NameType",
			values: "SimpleName EmailName UpnName DnsName DnsFromAlternativeName UrlName",
		},
		kContentType:     {names: "X509ContentType", full: "System.Security.Cryptography.X509Certificates.X509ContentType", values: "Cert=1"},
		kHashName:        {names: "HashAlgorithmName", full: "System.Security.Cryptography.HashAlgorithmName", values: "SHA1 SHA256"},
		kDayOfWeek:       {names: "DayOfWeek", full: "System.DayOfWeek", values: "Sunday Monday Tuesday Wednesday Thursday Friday Saturday"},
		kString:          {names: "string String", full: "System.String", members: stringMembers},
		kBytes:           {names: "byte[]", full: "System.Byte[]", members: bytesMembers},
		kStrings:         {names: "string[]", full: "System.String[]", members: arrayMembers},
		kChars:           {names: "char[]", full: "System.Char[]", members: arrayMembers},
		kInts:            {names: "int[]", full: "System.Int32[]", members: arrayMembers},
		kObjects:         {names: "object[]", full: "System.Object[]", members: arrayMembers},
		kList:            {names: "List IList ICollection", full: "System.Collections.Generic.List`1", members: listMembers},
		kDict:            {names: "Dictionary IDictionary IReadOnlyDictionary", full: "System.Collections.Generic.Dictionary`2", members: dictMembers},
		kSeq:             {names: "IEnumerable", full: "System.Collections.Generic.IEnumerable`1"},
		kPair:            {names: "KeyValuePair", full: "System.Collections.Generic.KeyValuePair`2", members: pairMembers},
		kSet:             {names: "HashSet ISet", full: "System.Collections.Generic.HashSet`1", members: setMembers},
		kRecord:          {names: "new{}", full: "<>f__AnonymousType"},
		kBuilder:         {names: "StringBuilder", full: "System.Text.StringBuilder", members: builderMembers},
		kComparer:        {names: "StringComparer", full: "System.StringComparer", values: comparisons},
		kException:       {names: "Exception", full: "System.Exception", members: exceptionMembers},
		kVoid:            {names: "void", full: "System.Void"},
		kLambda:          {names: "Func", full: "System.Func"},
		kArray:           {names: "Array", full: "System.Array", members: arrayClassMembers},
		kEnumerable:      {names: "Enumerable", full: "System.Linq.Enumerable", members: enumerableMembers},
		kConvert:         {names: "Convert", full: "System.Convert", members: convertMembers},
		kMath:            {names: "Math", full: "System.Math", members: mathMembers},
		kRandom:          {names: "Random", full: "System.Random", members: randomMembers},
		kEncoding:        {names: "Encoding UTF8Encoding", full: "System.Text.Encoding", members: encodingMembers},
		kCulture:         {names: "CultureInfo IFormatProvider", full: "System.Globalization.CultureInfo", members: cultureMembers},
		kBitConverter:    {names: "BitConverter", full: "System.BitConverter", members: bitMembers},
		kURI:             {names: "Uri UriBuilder", full: "System.Uri", members: uriMembers},
		kWebUtility:      {names: "WebUtility HttpUtility", full: "System.Net.WebUtility", members: webMembers},
		kRegex:           {names: "Regex", full: "System.Text.RegularExpressions.Regex", members: regexMembers},
		kMatch:           {names: "Match", full: "System.Text.RegularExpressions.Match", members: matchMembers},
		kGroupCollection: {names: "GroupCollection", full: "System.Text.RegularExpressions.GroupCollection", members: countMembers},
		kMatches:         {names: "MatchCollection", full: "System.Text.RegularExpressions.MatchCollection", members: countMembers},
		kJSONConvert:     {names: "JsonConvert", full: "Newtonsoft.Json.JsonConvert", members: jsonMembers},
		kJToken:          {names: "JToken", full: "Newtonsoft.Json.Linq.JToken", members: tokenMembers},
		kJObject:         {names: "JObject", full: "Newtonsoft.Json.Linq.JObject", members: jobjectMembers},
		kJArray:          {names: "JArray", full: "Newtonsoft.Json.Linq.JArray", members: jarrayMembers},
		kJValue:          {names: "JValue", full: "Newtonsoft.Json.Linq.JValue", members: jvalueMembers},
		kJProperty:       {names: "JProperty", full: "Newtonsoft.Json.Linq.JProperty", members: jpropertyMembers},
		kHash:            {names: "HashAlgorithm KeyedHashAlgorithm HMAC", full: "System.Security.Cryptography.HashAlgorithm", members: hashMembers},

		kMD5:        {names: "MD5 MD5CryptoServiceProvider", full: crypto + "MD5", hash: md5.New},
		kSHA1:       {names: "SHA1 SHA1Managed SHA1CryptoServiceProvider", full: crypto + "SHA1", hash: sha1.New},
		kSHA256:     {names: "SHA256 SHA256Managed SHA256CryptoServiceProvider", full: crypto + "SHA256", hash: sha256.New},
		kSHA384:     {names: "SHA384 SHA384Managed SHA384CryptoServiceProvider", full: crypto + "SHA384", hash: sha512.New384},
		kSHA512:     {names: "SHA512 SHA512Managed SHA512CryptoServiceProvider", full: crypto + "SHA512", hash: sha512.New},
		kHMACMD5:    {names: "HMACMD5", full: crypto + "HMACMD5", hash: md5.New},
		kHMACSHA1:   {names: "HMACSHA1", full: crypto + "HMACSHA1", hash: sha1.New},
		kHMACSHA256: {names: "HMACSHA256", full: crypto + "HMACSHA256", hash: sha256.New},
		kHMACSHA384: {names: "HMACSHA384", full: crypto + "HMACSHA384", hash: sha512.New384},
		kHMACSHA512: {names: "HMACSHA512", full: crypto + "HMACSHA512", hash: sha512.New},

		kContext:      {names: "IContext", full: "context", members: contextMembers},
		kRequest:      {names: "IRequest", full: "IRequest", members: requestMembers},
		kResponse:     {names: "IResponse", full: "IResponse", members: responseMembers},
		kBody:         {names: "IMessageBody", full: "IMessageBody", members: bodyMembers},
		kHeaders:      {names: "IReadOnlyDictionary<string,string[]>", full: "Headers", members: headersMembers},
		kMatched:      {names: "IReadOnlyDictionary<string,string>", full: "MatchedParameters", members: matchedMembers},
		kVariables:    {names: "IReadOnlyDictionary<string,object>", full: "Variables", members: variablesMembers},
		kURL:          {names: "IUrl", full: "IUrl", members: urlMembers},
		kAPI:          {names: "IApi IContextApi", full: "IApi", members: apiMembers},
		kOperation:    {names: "IOperation", full: "IOperation", members: stringFields[Operation]},
		kDeployment:   {names: "IDeployment", full: "IDeployment", members: deploymentMembers},
		kGateway:      {names: "IGateway", full: "IGateway", members: gatewayMembers},
		kBackend:      {names: "IBackend", full: "IBackend", members: stringFields[Backend]},
		kLastError:    {names: "ILastError", full: "ILastError", members: stringFields[LastError]},
		kProduct:      {names: "IProduct", full: "IProduct", members: productMembers},
		kSubscription: {names: "ISubscription", full: "ISubscription", members: subscriptionMembers},
		kKeyNames:     {names: "ISubscriptionKeyParameterNames", full: "ISubscriptionKeyParameterNames", members: stringFields[KeyParameterNames]},
		kUser:         {names: "IUser", full: "IUser", members: userMembers},
		kGroup:        {names: "IGroup", full: "IGroup", members: stringFields[Group]},
		kGroups:       {names: "IGroup[]", full: "IGroup[]", members: arrayMembers},
		kBasic:        {names: "BasicAuthCredentials", full: "BasicAuthCredentials", members: basicMembers},
		kJWT:          {names: "Jwt", full: "Jwt", members: jwtMembers},
		kCertificate: {
			names: "X509Certificate2 X509Certificate", full: "System.Security.Cryptography.X509Certificates.X509Certificate2",
			members: certificateMembers,
		},
		kDistinguishedName: {
			names: "X500DistinguishedName", full: "System.Security.Cryptography.X509Certificates.X500DistinguishedName",
			members: distinguishedNameMembers,
		},
		kExtensions: {names: "X509ExtensionCollection", full: "System.Security.Cryptography.X509Certificates.X509ExtensionCollection", members: countMembers},
		kExtension:  {names: "X509Extension", full: "System.Security.Cryptography.X509Certificates.X509Extension", members: extensionMembers},
		kOID:        {names: "Oid", full: "System.Security.Cryptography.Oid", members: oidMembers},
	}
}

const comparisons = "CurrentCulture CurrentCultureIgnoreCase InvariantCulture InvariantCultureIgnoreCase Ordinal OrdinalIgnoreCase"

// fullName returns .NET's name of a kind.
func fullName(k kind) string { return cmp.Or(classes()[k].full, "System.Object") }

// enumValue is a value of an enumeration.
type enumValue struct {
	name string
	n    int64
}

func enumValues(k kind) []enumValue {
	var out []enumValue
	next := int64(0)
	for text := range strings.FieldsSeq(classes()[k].values) {
		name, number, ok := strings.Cut(text, "=")
		if ok {
			next, _ = strconv.ParseInt(number, 10, 64)
		}
		out = append(out, enumValue{name, next})
		next++
	}
	return out
}

// typeByName returns a type by one of its short names.
func typeByName(name string) (Type, bool) {
	for k, c := range classes() {
		if strings.Contains(c.names, name) && slices.Contains(strings.Fields(c.names), name) {
			return Type(k), true
		}
	}
	return Type(kBad), false
}

// typeNames lists the types an expression may name.
func typeNames() string {
	var names []string
	for k, c := range classes() {
		name, _, _ := strings.Cut(c.names, " ")
		if !strings.ContainsAny(name, "<>[]?{") && name != "" && kind(k) != kVoid && kind(k) != kLambda && kind(k) != kContext {
			names = append(names, name)
		}
	}
	return strings.Join(names, ", ")
}

// typeAlternative suggests a replacement for a type that API Management supports but this package
// does not. It returns "" for other names.
func typeAlternative(name string) string {
	for _, row := range [][2]string{
		{"XElement XDocument XNode XAttribute XName XNamespace XText XCData XContainer XObject", "expressions cannot parse XML; use a Liquid template or Regex.Match, or have the backend return JSON"},
		{"TimeZoneInfo TimeZone", "the gateway has no time zone data; add the offset yourself, as in DateTime.UtcNow.AddHours(1)"},
		{"IPAddress", "compare context.Request.IpAddress as a string"},
		{"RSA RSACryptoServiceProvider AsymmetricAlgorithm", "use HMACSHA256 to sign with a shared key"},
		{"SymmetricAlgorithm Aes AesManaged", `use bytes.Encrypt("Aes", key, iv) or Decrypt`},
		{"RNGCryptoServiceProvider RandomNumberGenerator", "use Guid.NewGuid() for unpredictable values"},
		{"Queue Stack IReadOnlyList IReadOnlyCollection LinkedList", "use List instead"},
		{"Tuple ValueTuple", "use KeyValuePair for two values, or Dictionary for more"},
		{"StringReader StringWriter", "use string.Split to read lines, and StringBuilder to write them"},
	} {
		if slices.Contains(strings.Fields(row[0]), name) {
			return row[1]
		}
	}
	return ""
}

// isNamespace reports whether name may precede the name of a type.
func isNamespace(name string) bool {
	return slices.Contains([]string{
		"System", "System.Text", "System.Net", "System.Web", "System.Globalization", "System.Collections", "System.Collections.Generic",
		"System.Linq", "System.Text.RegularExpressions", "System.Security", "System.Security.Cryptography", "System.Xml", "System.Xml.Linq",
		"System.Security.Cryptography.X509Certificates", "Newtonsoft", "Newtonsoft.Json", "Newtonsoft.Json.Linq",
	}, name)
}

func (t Type) kind() kind { return kind(t & 0xff) }

func (t Type) is(k kind) bool { return t.kind() == k }

// nonNullable returns t without Nullable.
func (t Type) nonNullable() Type { return t &^ nullable }

// orNull returns the type of an expression that yields t or null.
func (t Type) orNull() Type {
	if t.isValueType() {
		return t | nullable
	}
	return t
}

// isValueType reports whether t is a non-nullable value type.
func (t Type) isValueType() bool {
	return t.kind() >= kBool && t.kind() <= kDayOfWeek && t&nullable == 0
}

func (t Type) numeric() bool { return t.kind() >= kByte && t.kind() <= kDouble }

func (t Type) temporal() bool { return t.kind() >= kDateTime && t.kind() <= kTimeSpan }

func (t Type) enumeration() bool {
	return t.kind() >= kStringComparison && t.kind() <= kDayOfWeek || t.is(kComparer)
}

func (t Type) json() bool { return t.kind() >= kJToken && t.kind() <= kJProperty }

// generic reports whether the type has type arguments.
func (t Type) generic() bool {
	return t.is(kList) || t.is(kDict) || t.is(kSeq) || t.is(kPair) || t.is(kSet)
}

// parent returns the base type of a type.
func (t Type) parent() Type {
	switch {
	case t.json() && !t.is(kJToken):
		return Type(kJToken)
	case t.kind() > kHash && t.kind() <= kHMACSHA512:
		return Type(kHash)
	}
	return Any
}

// derives reports whether t is the given type or a subtype of it.
func (t Type) derives(from Type) bool {
	return t.is(from.kind()) || from.is(kAny) || t.parent().is(from.kind())
}

// genericOf returns the generic type of kind k with elements of type e.
func genericOf(k kind, e Type) Type {
	if e.is(kPair) { // the pair's key and value kinds go into the upper bytes
		return Type(k) | Type(kPair)<<8 | e.key()&0xff<<16 | e.elem()&0x7f<<24
	}
	return Type(k) | e&0xff<<8
}

// pairOf returns the generic type of kind k with the given key type and element type.
func pairOf(k kind, key, e Type) Type { return Type(k) | e&0xff<<8 | key&0xff<<16 }

// arrayType is elem[].
func arrayType(elem Type) Type {
	switch elem.kind() {
	case kString:
		return Type(kStrings)
	case kByte:
		return Type(kBytes)
	case kChar:
		return Type(kChars)
	case kInt:
		return Type(kInts)
	case kGroup:
		return Type(kGroups)
	}
	return Type(kObjects) | elem&0xff<<8
}

// key returns the type of a dictionary's keys.
func (t Type) key() Type {
	if k := t >> 16 & 0xff; k != 0 {
		return k
	}
	return String
}

// elem returns the element type of a collection, or the value type of a dictionary. It returns kBad
// for other types.
func (t Type) elem() Type {
	if k := t >> 8 & 0xff; k == Type(kPair) {
		return pairOf(kPair, t>>16&0xff, t>>24&0x7f)
	} else if k != 0 {
		return k
	}
	switch t.kind() {
	case kList, kSeq, kSet, kObjects, kDict, kPair, kVariables:
		return Any
	case kGroupCollection, kMatches:
		return Type(kMatch)
	case kBytes:
		return Type(kByte)
	case kStrings, kMatched:
		return String
	case kString, kChars:
		return Type(kChar)
	case kInts:
		return Int
	case kHeaders:
		return Type(kStrings)
	case kGroups:
		return Type(kGroup)
	case kExtensions:
		return Type(kExtension)
	case kJToken, kJObject, kJArray:
		return Type(kJToken)
	}
	return Type(kBad)
}

// iterElem returns the type of the loop variable in a foreach over t, or kBad if t is not
// enumerable.
func (t Type) iterElem() Type {
	t = t.nonNullable()
	switch t.kind() {
	case kDict, kHeaders, kMatched, kVariables:
		return pairOf(kPair, t.key(), t.elem())
	}
	return t.elem()
}

// String returns the name of t in C#.
func (t Type) String() string {
	name, _, _ := strings.Cut(classes()[t.kind()].names, " ")
	switch t.kind() {
	case kList, kSeq, kSet:
		name += "<" + t.elem().String() + ">"
	case kDict, kPair:
		name += "<" + t.key().String() + ", " + t.elem().String() + ">"
	}
	if t&nullable != 0 {
		return name + "?"
	}
	return name
}

// typeRef is a type as written in the source.
type typeRef struct {
	position
	name string // with its namespace, without arguments
	args []typeRef
	rank int // number of [] pairs after the type name
	null bool
}

// String returns the reference as it was written.
func (r typeRef) String() string {
	s := r.name
	if len(r.args) > 0 {
		var args []string
		for _, a := range r.args {
			args = append(args, a.String())
		}
		s += "<" + strings.Join(args, ", ") + ">"
	}
	if r.null {
		s += "?"
	}
	return s + strings.Repeat("[]", r.rank)
}

// resolve returns the type that the reference names.
func (r typeRef) resolve() (Type, bool) {
	name := r.name
	if i := strings.LastIndexByte(name, '.'); i >= 0 && isNamespace(name[:i]) {
		name = name[i+1:]
	}
	t, ok := typeByName(name)
	if ok && (len(r.args) > 0 || t.generic()) {
		t, ok = r.generic(t)
	}
	for range r.rank {
		t = arrayType(t)
	}
	if r.null {
		t = t.orNull()
	}
	return t, ok
}

// generic applies the type arguments to t.
func (r typeRef) generic(t Type) (Type, bool) {
	var args []Type
	for _, a := range r.args {
		arg, ok := a.resolve()
		if !ok {
			return arg, false
		}
		args = append(args, arg.nonNullable())
	}
	two := t.is(kDict) || t.is(kPair)
	switch {
	case !t.generic() || two != (len(args) == 2) || len(args) == 0 || len(args) > 2:
		return Type(kBad), false
	case !two:
		return genericOf(t.kind(), args[0]), true
	case strings.HasSuffix(r.name, "IReadOnlyDictionary") && args[0] == String && args[1].is(kStrings):
		return Type(kHeaders), true
	}
	return pairOf(t.kind(), args[0], args[1]), true
}
