package liquid

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/osteele/liquid/expressions"
	"github.com/osteele/liquid/parser"
	"github.com/osteele/liquid/render"
	"github.com/osteele/liquid/tags"

	"meridian/gateway/policy/expr"
)

const (
	maxSteps = 1_000_000 // tags, texts and filters in one rendering
	maxDepth = 64        // levels of nested blocks, arrays or XML elements
	maxTag   = 4096      // bytes between the delimiters of a tag

	// stateVariable holds the *rendering. It is not an identifier, so templates cannot use it.
	stateVariable = "rendering state"
)

// Template is a compiled template. It is safe for concurrent use.
type Template struct {
	root      render.Node
	config    render.Config
	filters   map[string]filter // only those that the template uses
	readsBody bool
	reads     expr.Reads
}

// Reads returns the parts of context that the template may read, and whether it reads body.
func (t *Template) Reads() (reads expr.Reads, body bool) { return t.reads, t.readsBody }

// SyntaxError describes an invalid template.
type SyntaxError struct {
	Line    int // counted from 1
	Message string
}

func (e *SyntaxError) Error() string { return e.Message }

// Compile compiles a template. It applies unescape to the text inside each tag.
func Compile(source string, unescape func(string) string) (t *Template, failure *SyntaxError) {
	defer func() {
		if r := recover(); r != nil { // the library panics on numbers that are out of range
			t, failure = nil, &SyntaxError{Line: 1, Message: fmt.Sprint(r)}
		}
	}()
	t = &Template{config: render.NewConfig(), filters: map[string]filter{outputFilter: output, whereFilter: where, orderFilter: orderKey}}
	tags.AddStandardTags(&t.config)
	t.config.UnregisterTag("include")
	t.config.UnregisterTag("render")
	t.config.AddTag(stepTag, compileStep)
	if source, failure = newTranslator(t, unescape).translate(source); failure != nil {
		return nil, failure
	}
	root, err := t.config.Compile(source, parser.SourceLoc{Pathname: "the template", LineNo: 1})
	if err != nil {
		_, message, _ := strings.Cut(strings.TrimSuffix(err.Error(), " in the template"), ": ")
		return nil, &SyntaxError{Line: err.LineNumber(), Message: message}
	}
	t.root = root
	return t, nil
}

// compileStep compiles stepTag, whose argument is the size of the literal text beside it.
func compileStep(argument string) (func(io.Writer, render.Context) error, error) {
	size, err := strconv.Atoi(argument)
	return func(_ io.Writer, ctx render.Context) error {
		r, _ := ctx.Get(stateVariable).(*rendering)
		r.step()
		r.Allocate(size)
		return nil
	}, err
}

// Input is the data for one rendering.
type Input struct {
	Context     *expr.Context
	Message     expr.Message // provides body; may be nil
	ContentType string       // of Message
	NilAsNull   bool         // an XML element with xsi:nil is null instead of an empty string
	Timeout     time.Duration
}

// rendering is the state of one call to Render.
type rendering struct {
	expr.Inspector
	steps    int
	deadline time.Time
	patterns patternCache
}

// Render returns the output, reserved in the context's memory account. The error is an
// *expr.Error.
func (t *Template) Render(in Input) ([]byte, error) {
	return expr.Render(in.Context, func(inspector expr.Inspector) string {
		defer func() {
			if cause := recover(); cause != nil {
				panic(evaluationError(cause))
			}
		}()
		r := &rendering{Inspector: inspector, patterns: patternCache{}}
		variables := map[string]any{stateVariable: r, "context": r.convert(r.Context(), 0)}
		if t.readsBody && in.Message != nil {
			variables["body"] = r.parseBody(in)
		}
		r.deadline = time.Now().Add(in.Timeout) // waiting for the body does not count
		config := t.config
		config.Config.Config = expressions.NewConfig()
		for name, f := range t.filters {
			config.AddFilter(name, func(args ...any) any { return r.apply(f, args) })
		}
		var out strings.Builder
		if err := render.Render(t.root, &out, variables, config); err != nil {
			panic(err)
		}
		return out.String()
	})
}

// evaluationError converts a panic, which the library may have wrapped with a stack trace.
func evaluationError(cause any) *expr.Error {
	if wrapped, ok := cause.(interface{ Cause() error }); ok && wrapped.Cause() != nil {
		return evaluationError(wrapped.Cause())
	}
	err, _ := cause.(error)
	if failure, ok := errors.AsType[*expr.Error](err); ok {
		return failure
	}
	return &expr.Error{Kind: expr.Invalid, Message: fmt.Sprintf("The Liquid template failed: %.200s", fmt.Sprint(cause))}
}

func limitError(format string, args ...any) *expr.Error {
	return &expr.Error{Kind: expr.Limit, Message: fmt.Sprintf(format, args...)}
}

func (r *rendering) step() {
	if r.steps++; r.steps > maxSteps {
		panic(limitError("The Liquid template takes more than %d steps.", maxSteps))
	}
	r.Compute(1)
	if time.Until(r.deadline) <= 0 {
		panic(limitError("The Liquid template takes too long."))
	}
}

// parseBody returns the body as JSON, XML or text, depending on its media type.
func (r *rendering) parseBody(in Input) any {
	text := r.Body(in.Message)
	mediaType, _, _ := strings.Cut(strings.ToLower(in.ContentType), ";")
	format := strings.TrimSpace(mediaType[strings.LastIndexAny(mediaType, "/+")+1:])
	switch {
	case text == "":
		return nil
	case format == "json":
		return r.convert(r.ParseJSON(text), 0)
	case format == "xml":
		return r.parseXML(text, in.NilAsNull)
	}
	return text
}
