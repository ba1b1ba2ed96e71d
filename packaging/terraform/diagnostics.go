package main

import (
	"errors"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"meridian/admin/api"
	"meridian/admin/client"
)

// failed adds err to the diagnostics, and reports whether there was an error.
func failed(diags *diag.Diagnostics, summary string, err error) bool {
	if err != nil {
		diags.AddError(summary, strings.TrimSpace(err.Error()+"\n\n"+advice(err)))
	}
	return err != nil
}

// existsError means that an object cannot be created because it exists.
type existsError struct{ error }

// advice says how to resolve an error of the admin API in Terraform. A held plan and a plan in
// a file have the same code, so only their messages tell them apart.
func advice(err error) string {
	_, unknown := errors.AsType[*client.UnknownError](err)
	_, exists := errors.AsType[existsError](err)
	switch text, kind := err.Error(), client.KindOf(err); {
	case unknown:
		return "Plan and apply again. If the object was created, import it first."
	case exists:
		return "Import it to manage it with Terraform."
	case kind == api.Precondition:
		return "The object has changed since Terraform read it. Plan again to see the difference."
	case kind == api.Conflict && strings.Contains(text, "plan held:"):
		return "The change was not applied. To skip a safety check, add its name to bypass in the provider block."
	case kind == api.Unauthorized:
		return "Set token or token_file in the provider block, or MERIDIAN_TOKEN, to a valid token."
	}
	return ""
}

// warnNotRefreshed says that a resource keeps its state, because a difference is unconfirmed.
func warnNotRefreshed(diags *diag.Diagnostics, object string, err error) {
	diags.AddWarning("Cannot refresh "+object, "It differs from the state, but "+err.Error()+"\n\nThe plan is based on the previous state.")
}

// warn adds the warnings of an accepted change to the diagnostics.
func warn(diags *diag.Diagnostics, change api.Change) {
	for _, note := range change.Notes {
		diags.AddWarning("Note from Meridian", note)
	}
	for _, finding := range change.Findings {
		if !isOwnWarning(finding) {
			diags.AddWarning("Finding of the check "+finding.Rule, finding.Text)
		}
	}
	for _, node := range change.Missing {
		diags.AddWarning("Accepted, but not yet applied on node "+node.Name, node.Reason)
	}
}
