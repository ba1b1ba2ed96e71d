package policy

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Library holds what the documents of one plan share while they are compiled: fragments,
// regular expressions, and a limit on the memory that the results may need. All documents must
// be read with the same Options, except for Subscriptions. It is not safe for concurrent use.
type Library struct {
	results   map[any]*result
	earlier   map[any]*result  // see Reuse
	valid     map[*result]bool // whether an earlier result can be reused
	compiling *result          // the innermost one in progress, or nil
	masked    *Library         // for the same documents with masked secrets; nil until it is needed

	limit, used int64
	usedBy      map[contributor]int64
}

// NewLibrary returns a Library whose documents may need limit bytes together.
// A plan with 500 APIs and 2,000 small policy files needs about 35 MiB. While a plan is being replaced, a node
// holds both versions.
func NewLibrary(limit int64) *Library {
	return &Library{
		results: map[any]*result{}, valid: map[*result]bool{},
		limit: limit, usedBy: map[contributor]int64{},
	}
}

// The estimated memory of the parts of a compiled document, in bytes. Memory is estimated instead
// of measured so that all nodes and "meridian check" reach the same result.
// TestMemoryEstimate compares the estimates with the heap.
const (
	documentBytes   = 1024
	textFactor      = 2 // for each byte of a document, including its named values
	parsedBytes     = 320
	elementBytes    = 128
	stepBytes       = 384
	termBytes       = 192
	codeFactor      = 42 // for each byte of an expression or a template
	templateBytes   = 8 << 10
	findingBytes    = 192 // a reference, dependency or base URL that a document inherits from a fragment
	programBytes    = 512
	listedTextBytes = 16 // a string in a list
)

// contributor is a file or a named value to which memory is charged.
type contributor struct{ file, namedValue string }

func (c contributor) String() string {
	if c.namedValue != "" {
		return fmt.Sprintf("named value %q", c.namedValue)
	}
	return c.file
}

// charge adds to the estimated memory, and reports whether that is still within the limit.
func (l *Library) charge(to contributor, bytes int) bool {
	if l.compiling != nil {
		l.compiling.charges[to] += bytes
	}
	l.count(to, bytes)
	return !l.Exceeded()
}

func (l *Library) count(to contributor, bytes int) {
	if !l.Exceeded() {
		l.used += int64(bytes)
		l.usedBy[to] += int64(bytes)
	}
}

// chargeText charges the text of a document, and each use of a named value in it.
func (l *Library) chargeText(src *source) bool {
	for i, c := range src.cuts {
		if c.namedValue != "" {
			l.charge(contributor{namedValue: c.namedValue}, textFactor*(src.cuts[i+1].at-c.at))
		}
	}
	return l.charge(contributor{file: src.name}, documentBytes+textFactor*len(src.written))
}

// charge charges memory for what is at an offset of src, before that is compiled.
func (c *compiler) charge(src *source, at, bytes int) bool {
	return c.o.Library.charge(src.contributorAt(at), bytes)
}

// chargeStep charges the step that e becomes.
func (c *compiler) chargeStep(e *element) bool {
	bytes := stepBytes
	for _, name := range c.path {
		bytes += len(name) + 1
	}
	if e.attribute("template") != nil {
		content := e.src.text[e.inner[0]:e.inner[1]]
		const tagBytes = 32 // text outside of tags is only copied
		bytes += templateBytes + codeFactor*tagBytes*(strings.Count(content, "{{")+strings.Count(content, "{%"))
	}
	return c.charge(e.src, e.at, bytes)
}

// Link is like the function Link, and charges the Program to the file that it has most elements from.
func (l *Library) Link(trees ...*Tree) *Program {
	if l.Exceeded() {
		return Link()
	}
	p := Link(trees...)
	if len(p.levels) > 0 {
		largest := slices.MaxFunc(p.levels, func(a, b *Tree) int { return cmp.Compare(a.elements, b.elements) })
		l.charge(contributor{file: largest.file}, programBytes+listedTextBytes*(len(p.reads)+len(p.inputs)+len(p.secrets)))
	}
	return p
}

// Used returns the estimated memory of the documents so far, in bytes.
func (l *Library) Used() int64 { return l.used }

// Exceeded reports whether the documents need more memory than the limit. From then on, Read
// returns neither a Tree nor problems.
func (l *Library) Exceeded() bool { return l.used > l.limit }

// Largest names the file or named value that needs the most memory, and returns its bytes. At
// least one document must have been read.
func (l *Library) Largest() (name string, bytes int64) {
	largest := slices.MaxFunc(slices.Collect(maps.Keys(l.usedBy)), func(a, b contributor) int {
		return cmp.Or(cmp.Compare(l.usedBy[a], l.usedBy[b]), cmp.Compare(b.String(), a.String()))
	})
	return largest.String(), l.usedBy[largest]
}
