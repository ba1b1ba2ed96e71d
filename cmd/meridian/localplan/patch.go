package localplan

import (
	"maps"
	"reflect"
	"slices"

	"meridian/cmd/meridian/yamledit"
)

type object = map[string]any

func asObject(v any) object {
	o, _ := v.(object)
	return o
}

func asList(v any) []any {
	list, _ := v.([]any)
	return list
}

func asText(v any) string {
	text, _ := v.(string)
	return text
}

// patch makes the changes from have to want, which are canonical, in a value as the user has written it.
func patch(written, have, want any) any {
	switch want := want.(type) {
	case object:
		if own, ok := written.(object); ok {
			return patchMapping(own, asObject(have), want)
		}
	case []any:
		if own, old := asList(written), asList(have); len(own) == len(old) && !reflect.DeepEqual(have, want) {
			return patchList(own, old, want)
		}
	}
	if written != nil && reflect.DeepEqual(have, want) {
		return written
	}
	return want
}

func patchMapping(written, have, want object) object {
	out := maps.Clone(written)
	for _, key := range slices.Concat(yamledit.Keys(have), yamledit.Keys(want)) {
		spelled := key
		if key == "region" && written["azureRegion"] != nil {
			spelled = "azureRegion"
		}
		if out[spelled] = patch(written[spelled], have[key], want[key]); want[key] == nil {
			delete(out, spelled)
		}
	}
	return out
}

func patchList(written, have, want []any) []any {
	index := map[string]int{}
	for i, entry := range have {
		index[yamledit.EntryID(entry)] = i
	}
	out := slices.Clone(want)
	for i, entry := range want {
		if old, found := index[yamledit.EntryID(entry)]; found {
			out[i] = patch(written[old], have[old], entry)
		}
	}
	return out
}
