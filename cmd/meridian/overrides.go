package main

import (
	"fmt"
	"io"
	"strconv"
	"strings"

	"meridian/admin/api"
	"meridian/cmd/meridian/output"
)

// settingOf returns the setting with the given property name, or nil.
func settingOf(all []api.Setting, property string) *api.Setting {
	for i := range all {
		if all[i].Property == property {
			return &all[i]
		}
	}
	return nil
}

// settingCells returns the EFFECTIVE, PLAN and OVERRIDE cells of a setting.
func settingCells(all []api.Setting, property string) []any {
	s := settingOf(all, property)
	if s == nil {
		return []any{"-", "-", "-"}
	}
	effective := valueText(property, s.Effective)
	orders := overrideLines(s)
	if shed := settingOf(all, "shed"); shed != nil && len(shed.Layers) > 0 {
		effective += ", " + valueText("shed", shed.Effective)
		orders = append(orders, overrideLines(shed)...)
	}
	return []any{effective, orDash(valueText(property, s.Plan)), orDash(strings.Join(orders, "; "))}
}

// overrideLines describes the override in effect, and any that a safety check is
// holding back.
func overrideLines(s *api.Setting) (out []string) {
	if s.Intent != nil {
		out = append(out, overrideText(s.Property, s.Intent))
	}
	for i := range s.Layers {
		if s.Layers[i].Held != "" {
			out = append(out, "HELD: "+overrideText(s.Property, &s.Layers[i]))
		}
	}
	return out
}

// valueText formats the value of a setting as human-readable text.
func valueText(property, value string) string {
	switch property + " " + value {
	case "disableGateway true", "disableLocation true":
		return "disabled"
	case "disableGateway false", "disableLocation false":
		return "enabled"
	case "frozen true":
		return "frozen"
	case "maintenance true":
		return "in maintenance"
	case "steeringStopped true":
		return "stopped"
	case "steeringStopped false":
		return "not stopped"
	}
	if parts, err := strconv.Atoi(value); (property == "shed" || property == "shedLocation") && err == nil {
		return fmt.Sprintf("%.4g%% sent elsewhere", float64(parts)/api.Shares*100)
	}
	return value
}

// overrideText describes an override: its value, author, reason and expiry.
func overrideText(property string, i *api.Intent) string {
	text := valueText(property, i.Value) + " by " + api.DescribeCaller(i.By)
	if i.Layer != "standing" {
		text += " (" + i.Layer + ")"
	}
	if i.Reason != "" {
		text += fmt.Sprintf(" %q", i.Reason)
	}
	if i.Until != nil {
		text += " until " + formatTime(i.Until)
	}
	return text
}

// writeSettings writes a table of an object's settings and their overrides.
func writeSettings(w io.Writer, all []api.Setting) {
	var lines [][]any
	for i := range all {
		s := &all[i]
		if s.Property == "shed" && len(s.Layers) == 0 {
			continue
		}
		lines = append(lines, []any{s.Property, valueText(s.Property, s.Effective), orDash(valueText(s.Property, s.Plan)), ""})
		for k := range s.Layers {
			in := &s.Layers[k]
			text := overrideText(s.Property, in) + ", at " + in.Node + " " + formatTime(&in.At)
			if in.Held != "" {
				text += ", HELD: " + in.Held
			}
			if len(in.Conflict) > 0 {
				text += ", CONFLICT with " + strings.Join(in.Conflict, " ")
			}
			lines = append(lines, []any{"", "", "", text})
		}
	}
	if len(lines) > 0 {
		output.Rows(w, []any{"SWITCH", "EFFECTIVE", "PLAN", "OVERRIDE"}, lines)
	}
}
