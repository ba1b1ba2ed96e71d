package api

import (
	"cmp"
	"slices"
)

// ResourceKind describes a list in the service document whose entries can be changed separately.
type ResourceKind struct {
	Name   string
	Noun   string // for messages
	Path   string // of the collection, below /v1/plan/
	Parent string // kind that contains the list; its entries are then named PARENT/NAME
	List   string // key of the list; nested keys are separated by dots
	Key    string // key that names an entry

	UsedBy []string // keys that refer to an entry, as LIST.KEY
}

// ResourceKinds returns all kinds. A kind comes after its parent.
func ResourceKinds() []ResourceKind {
	return []ResourceKind{
		{"profile", "profile", "profiles", "", "profiles", "name", []string{"endpoints.profile", "hostnames.profile", "drills.profile"}},
		{"endpoint", "endpoint", "profiles/{parent}/endpoints", "profile", "endpoints", "name", nil},
		{"location", "location", "locations", "", "locations", "name", []string{"endpoints.location", "drills.location", "overrides.location"}},
		{"recordSet", "record set", "recordSets", "", "recordSets", "name", nil},
		{"backend", "backend", "backends", "", "backends", "name", []string{"apis.backend", "listeners.backend", "services.id"}},
		{"poolMember", "pool member", "backends/{parent}/members", "backend", "pool.services", "id", nil},
		{"api", "API", "apis", "", "apis", "name", nil},
		{"hostname", "host name", "hostnames", "", "hostnames", "name", nil},
		{"nameServer", "name server", "nameServers", "", "nameServers", "name", nil},
	}
}

// ResourceKindOf returns the kind with a name, or the zero value.
func ResourceKindOf(name string) ResourceKind {
	all := ResourceKinds()
	if i := slices.IndexFunc(all, func(k ResourceKind) bool { return k.Name == name }); i >= 0 {
		return all[i]
	}
	return ResourceKind{}
}

// Resource is one entry of the service document.
type Resource struct {
	Name  string         `json:"name" doc:"Name of the resource. It is PARENT/NAME for an endpoint or pool member, and NAME:TYPE for a record set"`
	ETag  string         `json:"etag" doc:"Hash of this resource and the files that it names, without quotes"`
	Value map[string]any `json:"value" doc:"The resource, with the keys of the service document"`
}

// Resources lists resources in the order of the service document.
type Resources struct {
	Resources List[Resource] `json:"resources" nullable:"false"`
}

// Actions of a ResourceChange.
const (
	ActionCreate = "create"
	ActionPut    = "put"
	ActionUpdate = "update"
	ActionDelete = "delete"
)

// ResourceChange is a change to one resource.
type ResourceChange struct {
	Action  string           `json:"action" enum:"create,put,update,delete" doc:"create requires that the resource does not exist, put creates or replaces it, and update changes only the keys in set"`
	Kind    string           `json:"kind" enum:"profile,endpoint,location,recordSet,backend,poolMember,api,hostname,nameServer"`
	Name    string           `json:"name" minLength:"1" maxLength:"1200" doc:"Name of the resource. It is PARENT/NAME for an endpoint or pool member, and NAME:TYPE for a record set"`
	IfMatch string           `json:"ifMatch,omitempty" maxLength:"128" doc:"ETag that the resource must have, without quotes, or * if it only has to exist"`
	Value   map[string]any   `json:"value,omitempty" doc:"For create and put, the resource with the keys of the service document"`
	Set     List[Assignment] `json:"set,omitempty" nullable:"false" maxItems:"256" doc:"Keys to set, in this order"`
}

// Assignment sets or removes one key of a resource.
type Assignment struct {
	Key   string `json:"key" minLength:"1" maxLength:"512" doc:"Nested keys are separated by dots" example:"monitorConfig.path"`
	Value any    `json:"value,omitempty" doc:"If absent, the key is removed"`
}

// ResourceEdit is a list of changes that are applied together or not at all.
type ResourceEdit struct {
	Changes List[ResourceChange] `json:"changes" nullable:"false" minItems:"1" maxItems:"1000"`
	Files   List[File]           `json:"files,omitempty" nullable:"false" maxItems:"1000" doc:"Files to add or replace, such as policies. The resulting plan must refer to each"`
}

// Change returns the change that adds the location.
func (o *LocationOrder) Change() ResourceChange {
	value := map[string]any{"name": o.Name, "disableGateway": o.Disabled == nil || *o.Disabled}
	if o.ID != "" {
		value["id"] = o.ID
	}
	if o.Capacity != 0 {
		value["sku"] = map[string]any{"capacity": o.Capacity}
	}
	if len(o.Zones) > 0 {
		value["zones"] = o.Zones
	}
	if o.Latitude != nil {
		value["latitude"], value["longitude"] = o.Latitude, o.Longitude
	}
	return ResourceChange{Action: ActionCreate, Kind: "location", Name: cmp.Or(o.ID, o.Name), Value: value}
}
