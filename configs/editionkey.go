package configs

import "meridian/configs/yamldoc"

// CheckEdition refuses a file whose edition key asks for defaults other than the current ones.
func CheckEdition(r *yamldoc.Report, edition int) {
	if p := yamldoc.Top("edition"); r.Has(p) && edition != 2 {
		r.Fail(p, "%d is not supported: remove this key; see CHANGELOG.md for the defaults that change", edition)
	}
}
