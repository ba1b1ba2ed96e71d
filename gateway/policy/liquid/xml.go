package liquid

import (
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// xmlElement is an element of an XML body. Templates find its children and attributes by
// their local names, ignoring case.
// A repeated element is an array, and a loop over an element visits its children.
type xmlElement struct {
	name       string
	attributes []xml.Attr
	children   []*xmlElement
	text       string
	value      any // a string if the element has only text, otherwise nil or an *object
	r          *rendering
	byName     map[string][]any
}

// parseXML returns an object whose only member is the root element. The decoder does not
// expand entities that a document declares.
func (r *rendering) parseXML(text string, nilAsNull bool) any {
	r.Retain(valueBytes * strings.Count(text, "=")) // attributes
	document := &xmlElement{r: r}
	if err := document.read(xml.NewDecoder(strings.NewReader(text)), nilAsNull, 0); !errors.Is(err, io.EOF) {
		panic(fmt.Errorf("reading the body: %w", err))
	}
	document.text = text
	return &object{container: document}
}

// read reads the content and the end tag of an element.
func (e *xmlElement) read(d *xml.Decoder, nilAsNull bool, depth int) error {
	if depth > maxDepth {
		return limitError("XML elements are nested more than %d levels deep.", maxDepth)
	}
	var text strings.Builder
	for {
		token, err := d.Token()
		if err != nil {
			return err
		}
		switch token := token.(type) {
		case xml.StartElement:
			e.r.Retain(valueBytes)
			child := &xmlElement{r: e.r, name: token.Name.Local, attributes: token.Attr}
			e.children = append(e.children, child)
			if err := child.read(d, nilAsNull, depth+1); err != nil {
				return err
			}
		case xml.CharData:
			e.r.Retain(len(token))
			text.Write(token)
		case xml.EndElement:
			e.text = text.String()
			e.setValue(nilAsNull)
			return nil
		}
	}
}

func (e *xmlElement) setValue(nilAsNull bool) {
	const xsi = "http://www.w3.org/2001/XMLSchema-instance"
	isNil := slices.Contains(e.attributes, xml.Attr{Name: xml.Name{Space: xsi, Local: "nil"}, Value: "true"})
	e.attributes = slices.DeleteFunc(e.attributes, func(a xml.Attr) bool {
		return a.Name.Space == xsi || a.Name.Space == "xmlns" || a.Name.Local == "xmlns"
	})
	switch {
	case isNil && nilAsNull:
	case len(e.children)+len(e.attributes) == 0:
		e.value = e.text
	default:
		e.value = &object{container: e}
	}
}

func (e *xmlElement) String() string { return e.text }

func (e *xmlElement) items() []any {
	out := make([]any, len(e.children))
	for i, child := range e.children {
		out[i] = child.value
	}
	return out
}

// named returns the values of the children with a name.
func (e *xmlElement) named(name string) []any {
	if e.byName == nil {
		e.r.Retain(valueBytes * len(e.children))
		e.byName = map[string][]any{}
		for _, child := range e.children {
			key := strings.ToLower(child.name)
			e.byName[key] = append(e.byName[key], child.value)
		}
	}
	return e.byName[strings.ToLower(name)]
}

func (e *xmlElement) member(name string) any {
	switch all := e.named(name); {
	case len(all) == 1:
		return all[0]
	case len(all) > 1:
		return all
	}
	for _, a := range e.attributes {
		if strings.EqualFold(a.Name.Local, name) {
			return a.Value
		}
	}
	return nil
}

// where implements the where clause of JSONArrayFor, which selects child elements by name.
func where(r *rendering, a arguments) any {
	if o, ok := a[0].(*object); ok {
		if e, ok := o.container.(*xmlElement); ok {
			return e.named(r.text(a[1]))
		}
	}
	return nil
}
