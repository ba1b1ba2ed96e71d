// Package azure converts Azure API Management, Traffic Manager and autoscale resources
// into a Meridian service document.
//
// The input can be REST API request or response bodies, resource lists, Azure Resource
// Manager (ARM) deployment templates, or the directory tree that an API Management
// extractor writes. Template expressions are evaluated as far as that is possible
// without Azure. A value that only Azure can compute is represented by a marker inside
// the string (see unresolved.go).
//
//	files ─► JSON values (json.go, node.go)
//	      ─► resources (document.go, template.go, expression.go)
//	      ─► elements (backends.go, policies.go, apis.go, profiles.go, …)
//	      ─► validate and remove invalid elements (draft.go) ─► Result
//
// ImportOpenAPI uses the same code for an API definition without Azure resources.
//
// The package does not import configs. The caller passes Options.Check, which validates
// the generated document, and the importer removes whatever it rejects.
//
// Result lists everything that was changed, ignored or refused, with the file and JSON
// path. Only read-only properties that Azure sets, and descriptions for the developer
// portal, are dropped without a note.
package azure
