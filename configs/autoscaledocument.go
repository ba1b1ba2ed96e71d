package configs

import "meridian/configs/yamldoc"

// AutoscaleDocument defines how the number of units (gateway nodes) in a location
// follows its load. The keys are those of an Azure Monitor autoscale setting.
type AutoscaleDocument struct {
	// Unique name of the autoscale setting.
	Name string `json:"name" rule:"required,length=255"`
	// Whether the setting is in effect. A disabled setting is displayed but never changes
	// the number of units. Default: true.
	Enabled *bool `json:"enabled,omitempty"`
	// Locations that the setting applies to. Each location is scaled independently.
	// Default: the locations named in the rules' dimensions, or else all locations.
	Locations []string `json:"locations,omitempty" rule:"items=300,length=255"`
	// Autoscale profiles, each with its own limits and rules. One profile is active at a
	// time.
	Profiles []AutoscaleProfileDocument `json:"profiles" rule:"required,items=20"`
	// Webhooks to call whenever the number of units changes.
	Notifications []AutoscaleNotificationDocument `json:"notifications,omitempty" rule:"items=10"`
	// Accepted for compatibility with Azure and ignored.
	TargetResourceURI yamldoc.Ignored `json:"-" ignored:"targetResourceUri"`
	// Accepted for compatibility with Azure and ignored.
	TargetResourceLocation yamldoc.Ignored `json:"-" ignored:"targetResourceLocation"`
	// Accepted for compatibility with Azure and ignored.
	PredictiveAutoscalePolicy yamldoc.Ignored `json:"-" ignored:"predictiveAutoscalePolicy"`
}

// AutoscaleProfileDocument is a set of limits and rules. A profile with a fixed date
// takes precedence over a recurring one, and a profile with neither applies at all
// other times.
type AutoscaleProfileDocument struct {
	// Name of the profile, unique within the setting.
	Name string `json:"name" rule:"required,free,length=512"`
	// Minimum, maximum and default number of units.
	Capacity AutoscaleCapacityDocument `json:"capacity" rule:"required"`
	// Rules that add or remove units. A profile without rules only enforces its minimum and maximum.
	Rules []AutoscaleRuleDocument `json:"rules,omitempty" rule:"items=10"`
	// Activates the profile for one period of time.
	FixedDate *AutoscaleDateDocument `json:"fixedDate,omitempty"`
	// Activates the profile every week. It stays active until the next recurring profile
	// starts.
	Recurrence *AutoscaleRecurrenceDocument `json:"recurrence,omitempty"`
}

// AutoscaleCapacityDocument limits the number of units.
type AutoscaleCapacityDocument struct {
	// Minimum number of units. Default: 1.
	Minimum int `json:"minimum,omitempty" rule:"min=1,max=512"`
	// Maximum number of units.
	Maximum int `json:"maximum" rule:"required,min=1,max=512"`
	// If a metric is unavailable, the location is scaled out to at least this number of
	// units. Default: the value of minimum.
	Default int `json:"default,omitempty" rule:"min=1,max=512"`
}

// AutoscaleDateDocument is the period during which a profile is active.
type AutoscaleDateDocument struct {
	// Time zone of start and end, such as Europe/Berlin or W. Europe Standard Time.
	// Default: UTC.
	TimeZone string `json:"timeZone,omitempty" rule:"length=64"`
	// Start of the period in local time, such as 2026-12-24T18:00. A trailing Z is ignored,
	// as in Azure.
	Start string `json:"start" rule:"required,length=40"`
	// End of the period in local time, such as 2026-12-27T06:00.
	End string `json:"end" rule:"required,length=40"`
}

// AutoscaleRecurrenceDocument defines when a recurring profile starts.
type AutoscaleRecurrenceDocument struct {
	// How often the schedule repeats. Only Week is supported. Default: Week.
	Frequency string `json:"frequency,omitempty" rule:"enum=Week"`
	// Days of the week and time of day at which the profile starts.
	Schedule AutoscaleScheduleDocument `json:"schedule" rule:"required"`
}

// AutoscaleScheduleDocument is a weekly schedule.
type AutoscaleScheduleDocument struct {
	// Time zone of the schedule, such as Europe/Berlin or W. Europe Standard Time. Default:
	// UTC.
	TimeZone string `json:"timeZone,omitempty" rule:"length=64"`
	// Days of the week on which the profile starts.
	Days []string `json:"days" rule:"required,items=7,enum=Monday|Tuesday|Wednesday|Thursday|Friday|Saturday|Sunday"`
	// Hour at which the profile starts (0 to 23), written as a list with one entry, as in
	// Azure.
	Hours []int `json:"hours" rule:"required,items=1,min=0,max=23"`
	// Minute at which the profile starts (0 to 59), written as a list with one entry, as in
	// Azure. Default: 0.
	Minutes []int `json:"minutes,omitempty" rule:"items=1,min=0,max=59"`
}

// AutoscaleRuleDocument changes the number of units when a metric crosses a threshold.
type AutoscaleRuleDocument struct {
	// Condition that triggers the rule.
	MetricTrigger AutoscaleTriggerDocument `json:"metricTrigger" rule:"required"`
	// Scaling action to take when the condition is met.
	ScaleAction AutoscaleActionDocument `json:"scaleAction" rule:"required"`
}

// AutoscaleTriggerDocument compares a metric of the location with a threshold.
type AutoscaleTriggerDocument struct {
	// Built-in gateway metric to watch: Capacity, CpuPercent_Gateway,
	// MemoryPercent_Gateway, ConnectionsPercent, Requests, RequestsPerSecond, Latency95 or
	// QueueLength. Set either metricName or prometheus.
	MetricName string `json:"metricName,omitempty" rule:"length=255"`
	// Prometheus query that provides the metric. Set either metricName or prometheus.
	Prometheus *AutoscaleQueryDocument `json:"prometheus,omitempty"`
	// Length of one sampling interval (a grain), between 5s and 12h. Default: 1m.
	TimeGrain *yamldoc.Duration `json:"timeGrain,omitempty"`
	// How the values that the units report during one grain are combined into one sample.
	// Default: Average.
	Statistic string `json:"statistic,omitempty" rule:"enum=Average|Min|Max|Sum|Count"`
	// How far back the rule looks. The window must be between 1 and 720 grains long.
	// Default: 30m.
	TimeWindow *yamldoc.Duration `json:"timeWindow,omitempty"`
	// How the samples in the time window are combined into one value. Default: Average.
	TimeAggregation string `json:"timeAggregation,omitempty" rule:"enum=Average|Minimum|Maximum|Total|Count|Last"`
	// Operator that compares the combined value with the threshold.
	Operator string `json:"operator" rule:"required,enum=GreaterThan|GreaterThanOrEqual|LessThan|LessThanOrEqual|Equals|NotEquals"`
	// Threshold that the combined value is compared with.
	Threshold *float64 `json:"threshold" rule:"required"`
	// Whether to divide the value by the number of units before comparing it. Default:
	// false.
	DividePerInstance bool `json:"dividePerInstance,omitempty"`
	// Azure's way to select the locations that are measured. Each location is scaled by its
	// own metrics, so the dimensions must name the same locations as the setting.
	Dimensions []AutoscaleDimensionDocument `json:"dimensions,omitempty" rule:"items=10"`
	// Same as dimensions. The Azure portal writes the key with a capital letter.
	PortalDimensions []AutoscaleDimensionDocument `json:"Dimensions,omitempty" rule:"items=10"`
	// Accepted for compatibility with Azure and ignored.
	MetricNamespace yamldoc.Ignored `json:"-" ignored:"metricNamespace"`
	// Accepted for compatibility with Azure and ignored.
	MetricResourceURI yamldoc.Ignored `json:"-" ignored:"metricResourceUri"`
	// Accepted for compatibility with Azure and ignored.
	MetricResourceLocation yamldoc.Ignored `json:"-" ignored:"metricResourceLocation"`
}

// AutoscaleDimensionDocument selects the locations whose metrics are used.
type AutoscaleDimensionDocument struct {
	// Name of the dimension. Only Location is supported.
	DimensionName string `json:"DimensionName" rule:"required,enum=Location"`
	// Comparison operator. Only Equals is supported.
	Operator string `json:"Operator" rule:"required,enum=Equals"`
	// Names of the locations.
	Values []string `json:"Values" rule:"required,items=300,length=255"`
}

// AutoscaleQueryDocument reads a metric from a Prometheus server.
type AutoscaleQueryDocument struct {
	// Base URL of the Prometheus server, such as http://prometheus.example.com:9090.
	URL string `json:"url" rule:"required,length=1024"`
	// PromQL query. Each series in its result counts as one unit.
	Query string `json:"query" rule:"required,free,length=4096"`
	// Authorization header to send to the Prometheus server.
	Authorization *AutoscaleAuthorizationDocument `json:"authorization,omitempty"`
}

// AutoscaleAuthorizationDocument is an Authorization header whose credentials come from
// a secret.
type AutoscaleAuthorizationDocument struct {
	// Authentication scheme, such as Bearer or Basic. Default: Bearer.
	Scheme string `json:"scheme,omitempty" rule:"length=100"`
	// Name of the secret that holds the credentials.
	Secret string `json:"secret" rule:"required,length=64"`
}

// AutoscaleActionDocument changes the number of units.
type AutoscaleActionDocument struct {
	// Whether to add units (Increase) or remove units (Decrease).
	Direction string `json:"direction" rule:"required,enum=Increase|Decrease"`
	// How to interpret value: as a number of units to add or remove (ChangeCount), as a
	// percentage of the current units (PercentChangeCount), or as the new number of units
	// (ExactCount). A percentage is rounded down, but is at least one unit. Default: ChangeCount.
	Type string `json:"type,omitempty" rule:"enum=ChangeCount|PercentChangeCount|ExactCount,later=ServiceAllowedNextValue"`
	// Number of units or percentage, depending on type. Default: 1.
	Value int `json:"value,omitempty" rule:"min=1,max=10000"`
	// How long this rule waits after the last scaling action of any rule, between 0 and 7
	// days. Default: 5m.
	Cooldown *yamldoc.Duration `json:"cooldown,omitempty"`
}

// AutoscaleNotificationDocument lists the receivers of scaling notifications.
type AutoscaleNotificationDocument struct {
	// Kind of event to report. Only Scale is supported. Default: Scale.
	Operation string `json:"operation,omitempty" rule:"enum=Scale"`
	// Accepted for compatibility with Azure. Meridian does not send email, and warns if any
	// recipients are set. Use a webhook instead.
	Email *AutoscaleEmailDocument `json:"email,omitempty"`
	// Webhooks that receive a POST request for each scaling action.
	Webhooks []AutoscaleWebhookDocument `json:"webhooks,omitempty" rule:"items=10"`
}

// AutoscaleEmailDocument lists the recipients of Azure's email notifications. It has no
// effect in Meridian.
type AutoscaleEmailDocument struct {
	// In Azure, sends email to the subscription administrator. It has no effect in
	// Meridian.
	SendToSubscriptionAdministrator bool `json:"sendToSubscriptionAdministrator,omitempty"`
	// In Azure, sends email to the subscription co-administrators. It has no effect in
	// Meridian.
	SendToSubscriptionCoAdministrators bool `json:"sendToSubscriptionCoAdministrators,omitempty"`
	// In Azure, lists additional email recipients. It has no effect in Meridian.
	CustomEmails []string `json:"customEmails,omitempty" rule:"items=100,length=320"`
}

// AutoscaleWebhookDocument is a webhook that receives scaling notifications.
type AutoscaleWebhookDocument struct {
	// URL of the webhook (http or https). It may refer to a named value as {{name}}.
	ServiceURI string `json:"serviceUri" rule:"required,free,length=2000"`
	// Custom key-value pairs to include in every notification.
	Properties map[string]string `json:"properties,omitempty" rule:"items=50,free,blank,length=1024"`
}
