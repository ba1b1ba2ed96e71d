// Package importing holds what all importers share: their input files, the result with its
// notes, and the ordered tables from which they build a service document.
//
//	azure        converts Azure resources and OpenAPI definitions
//	dnsimport    converts zone files, and Route 53 listings with the help of route53
//	importmerge  adds the result to an existing document
//	importcheck  compares the document's DNS answers with the input
//
// The converters do not import configs. Their caller passes a Check, which validates the generated
// document, and they remove whatever it rejects.
package importing
