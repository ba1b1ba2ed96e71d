package expr

// Kind is the class of a failed evaluation, named after the exception .NET
// would throw.
type Kind string

// The kinds of Error.
const (
	Cast          Kind = "InvalidCastException"
	NullReference Kind = "NullReferenceException"
	Format        Kind = "FormatException"
	Overflow      Kind = "OverflowException"
	DivideByZero  Kind = "DivideByZeroException"
	Argument      Kind = "ArgumentException"
	ArgumentNull  Kind = "ArgumentNullException"
	OutOfRange    Kind = "ArgumentOutOfRangeException"
	IndexRange    Kind = "IndexOutOfRangeException"
	KeyNotFound   Kind = "KeyNotFoundException"
	BadURI        Kind = "UriFormatException"
	BadJSON       Kind = "JsonReaderException"
	Invalid       Kind = "InvalidOperationException"
	Cryptographic Kind = "CryptographicException"
	Body          Kind = "IOException"
	Thrown        Kind = "Exception"            // thrown by the expression itself
	Limit         Kind = "LimitException"       // a step, allocation or body size limit was exceeded; has no .NET equivalent
	Memory        Kind = "OutOfMemoryException" // the node's memory budget is exhausted; a later request may succeed
	Undecodable   Kind = "InvalidDataException" // a body cannot be decompressed
)

// is reports whether a catch clause for the named exception type catches this kind.
func (k Kind) is(name string) bool {
	switch name {
	case "", "Exception", string(k):
		return true
	case "SystemException":
		return k != Thrown
	case "ArgumentException":
		return k == ArgumentNull || k == OutOfRange
	case "ArithmeticException":
		return k == Overflow || k == DivideByZero
	case "FormatException":
		return k == BadURI
	case "JsonException":
		return k == BadJSON
	}
	return false
}

// Error is a failed evaluation. Policies see it as ExpressionValueEvaluationFailure. Message is the
// text of the equivalent .NET exception.
type Error struct {
	Kind    Kind
	Message string
	Budget  bool // the memory budget refused a reservation
	Status  int  // the HTTP status for an error of the kind Undecodable
}

func (e *Error) Error() string { return e.Message }

func fail(kind Kind, message string) *Error { return &Error{Kind: kind, Message: message} }

func castError() *Error { return fail(Cast, "Specified cast is not valid.") }

func nullError() *Error {
	return fail(NullReference, "Object reference not set to an instance of an object.")
}

func formatError() *Error { return fail(Format, "Input string was not in a correct format.") }

func arithmeticOverflow() *Error {
	return fail(Overflow, "Arithmetic operation resulted in an overflow.")
}

func keyError() *Error {
	return fail(KeyNotFound, "The given key was not present in the dictionary.")
}

func nullArgument(name string) *Error {
	return fail(ArgumentNull, "Value cannot be null.\r\nParameter name: "+name)
}

func rangeError(text, name string) *Error {
	return fail(OutOfRange, text+"\r\nParameter name: "+name)
}

func indexError(name string) *Error {
	return rangeError("Index was out of range. Must be non-negative and less than the size of the collection.", name)
}

// catchError runs fn and returns the *Error that it panics with, if any.
func catchError(fn func()) (failed *Error) {
	defer func() { failed, _ = recovered[*Error](recover()) }()
	fn()
	return nil
}

// nullOnError returns the result of read, or null if it fails.
func nullOnError(read func() Value) Value {
	v := null()
	_ = catchError(func() { v = read() })
	return v
}
