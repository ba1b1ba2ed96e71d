// Package azure reads documents of Azure Resource Manager, from repositories or
// from Azure's own answers, and makes a service document of their API
// Management and Traffic Manager resources.
//
// It owns the shapes of the foreign documents (REST bodies, lists, deployment
// templates), the expressions of templates as far as they can be evaluated
// without Azure, and the mapping of each field. It does not import
// configs: Options.Check decides whether the result is a valid service document,
// and invalid parts are removed with a note.
//
//	files ─► values (json, node) ─► resources (document, template, expression)
//	      ─► elements (backends, policies, apis, profiles …) ─► settle: Check, remove ─► Result
//
// Nothing is left out silently but fields that only Azure sets: three lists
// have what was changed, ignored and refused, each with file and JSON path.
package azure
