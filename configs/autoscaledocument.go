package configs

// AutoscaleDocument says how many units locations have: nodes with a gateway.
// Its keys are those of Azure Monitor's autoscale settings.
type AutoscaleDocument struct {
	// Name of the setting, unique in the service.
	Name string `json:"name" rule:"required,length=255"`
	// Whether anything acts on it. Default: true.
	Enabled *bool `json:"enabled,omitempty"`
	// The locations it covers, each by itself. Default: those that dimensions name, else all.
	Locations []string `json:"locations,omitempty" rule:"items=300,length=255"`
	// Limits and rules; one of them is active at a time.
	Profiles []AutoscaleProfileDocument `json:"profiles" rule:"required,items=20"`
	// Who is notified of every change.
	Notifications []AutoscaleNotificationDocument `json:"notifications,omitempty" rule:"items=10"`
	// What Azure scales; ignored.
	TargetResourceURI Ignored `json:"-" ignored:"targetResourceUri"`
	// Where that is; ignored.
	TargetResourceLocation Ignored `json:"-" ignored:"targetResourceLocation"`
	// For virtual machines only; ignored.
	PredictiveAutoscalePolicy Ignored `json:"-" ignored:"predictiveAutoscalePolicy"`
}

// AutoscaleProfileDocument has limits and rules. It is active at a fixed date,
// else every week, else while no other profile is.
type AutoscaleProfileDocument struct {
	// Name of the profile, unique in the setting.
	Name string `json:"name" rule:"required,free,length=512"`
	// Limits of the number of units.
	Capacity AutoscaleCapacityDocument `json:"capacity" rule:"required"`
	// When the number changes. Without rules it is the default one.
	Rules []AutoscaleRuleDocument `json:"rules,omitempty" rule:"items=10"`
	// A span of time in which the profile is active.
	FixedDate *AutoscaleDateDocument `json:"fixedDate,omitempty"`
	// Times of the week at which the profile begins; it lasts until the next recurring one does.
	Recurrence *AutoscaleRecurrenceDocument `json:"recurrence,omitempty"`
}

// AutoscaleCapacityDocument limits the number of units.
type AutoscaleCapacityDocument struct {
	// Fewest units. Default: 1.
	Minimum int `json:"minimum,omitempty" rule:"min=1,max=512"`
	// Most units.
	Maximum int `json:"maximum" rule:"required,min=1,max=512"`
	// Units at least while a metric is missing. Default: the minimum.
	Default int `json:"default,omitempty" rule:"min=1,max=512"`
}

// AutoscaleDateDocument is a span of time.
type AutoscaleDateDocument struct {
	// Time zone of start and end, as Europe/Berlin or W. Europe Standard Time. Default: UTC.
	TimeZone string `json:"timeZone,omitempty" rule:"length=64"`
	// First moment by the clocks there, as 2026-12-24T18:00; a Z at its end has no meaning, as in Azure.
	Start string `json:"start" rule:"required,length=40"`
	// End, as 2026-12-27T06:00.
	End string `json:"end" rule:"required,length=40"`
}

// AutoscaleRecurrenceDocument says how often a profile begins.
type AutoscaleRecurrenceDocument struct {
	// Azure's frequency. Default: Week.
	Frequency string `json:"frequency,omitempty" rule:"enum=Week"`
	// When in the week.
	Schedule AutoscaleScheduleDocument `json:"schedule" rule:"required"`
}

// AutoscaleScheduleDocument is a time of some days of the week.
type AutoscaleScheduleDocument struct {
	// Time zone of days, hours and minutes, as Europe/Berlin or W. Europe Standard Time. Default: UTC.
	TimeZone string `json:"timeZone,omitempty" rule:"length=64"`
	// Days of the week.
	Days []string `json:"days" rule:"required,items=7,enum=Monday|Tuesday|Wednesday|Thursday|Friday|Saturday|Sunday"`
	// The hour, in a list as in Azure.
	Hours []int `json:"hours" rule:"required,items=1,min=0,max=23"`
	// The minute, in a list as in Azure. Default: 0.
	Minutes []int `json:"minutes,omitempty" rule:"items=1,min=0,max=59"`
}

// AutoscaleRuleDocument changes the number of units when a metric passes a
// threshold.
type AutoscaleRuleDocument struct {
	// What is measured, and compared to what.
	MetricTrigger AutoscaleTriggerDocument `json:"metricTrigger" rule:"required"`
	// What is done then.
	ScaleAction AutoscaleActionDocument `json:"scaleAction" rule:"required"`
}

// AutoscaleTriggerDocument compares a metric of the location to a threshold.
type AutoscaleTriggerDocument struct {
	// Metric of the gateways: Capacity, CpuPercent_Gateway, MemoryPercent_Gateway, ConnectionsPercent, Requests, RequestsPerSecond, Latency95 or QueueLength.
	MetricName string `json:"metricName,omitempty" rule:"length=255"`
	// Any other metric, instead of metricName.
	Prometheus *AutoscaleQueryDocument `json:"prometheus,omitempty"`
	// Length of a grain, the values of which are merged by statistic, 5s to 12h. Default: 1m.
	TimeGrain *Duration `json:"timeGrain,omitempty"`
	// How the values of the units in a grain are merged. Default: Average.
	Statistic string `json:"statistic,omitempty" rule:"enum=Average|Min|Max|Sum|Count"`
	// How much of the past counts, 1 to 720 grains. Default: 30m.
	TimeWindow *Duration `json:"timeWindow,omitempty"`
	// How the grains of the window are merged. Default: Average.
	TimeAggregation string `json:"timeAggregation,omitempty" rule:"enum=Average|Minimum|Maximum|Total|Count|Last"`
	// How the result is compared to the threshold.
	Operator string `json:"operator" rule:"required,enum=GreaterThan|GreaterThanOrEqual|LessThan|LessThanOrEqual|Equals|NotEquals"`
	// What the result is compared to.
	Threshold *float64 `json:"threshold" rule:"required"`
	// Whether the result is divided by the number of units first.
	DividePerInstance bool `json:"dividePerInstance,omitempty"`
	// Where Azure measures; here each location goes by its own load, so want those that the setting covers.
	Dimensions []AutoscaleDimensionDocument `json:"dimensions,omitempty" rule:"items=10"`
	// dimensions, as the portal of Azure writes it.
	PortalDimensions []AutoscaleDimensionDocument `json:"Dimensions,omitempty" rule:"items=10"`
	// Azure's namespace of the metric; ignored.
	MetricNamespace Ignored `json:"-" ignored:"metricNamespace"`
	// What Azure measures; ignored.
	MetricResourceURI Ignored `json:"-" ignored:"metricResourceUri"`
	// Where that is; ignored.
	MetricResourceLocation Ignored `json:"-" ignored:"metricResourceLocation"`
}

// AutoscaleDimensionDocument says whose values of a metric count.
type AutoscaleDimensionDocument struct {
	// Name of the dimension.
	DimensionName string `json:"DimensionName" rule:"required,enum=Location"`
	// How it is compared.
	Operator string `json:"Operator" rule:"required,enum=Equals"`
	// The locations.
	Values []string `json:"Values" rule:"required,items=300,length=255"`
}

// AutoscaleQueryDocument is a query for a Prometheus server.
type AutoscaleQueryDocument struct {
	// Where the server is, as http://prometheus.example.com:9090.
	URL string `json:"url" rule:"required,length=1024"`
	// The query in PromQL, with one number as its result.
	Query string `json:"query" rule:"required,free,length=4096"`
	// What the server wants in the Authorization header.
	Authorization *AutoscaleAuthorizationDocument `json:"authorization,omitempty"`
}

// AutoscaleAuthorizationDocument is an Authorization header with a secret.
type AutoscaleAuthorizationDocument struct {
	// The scheme. Default: Bearer.
	Scheme string `json:"scheme,omitempty" rule:"length=100"`
	// Name of the secret that follows the scheme.
	Secret string `json:"secret" rule:"required,length=64"`
}

// AutoscaleActionDocument changes the number of units.
type AutoscaleActionDocument struct {
	// Where to.
	Direction string `json:"direction" rule:"required,enum=Increase|Decrease"`
	// What value means: units more or less, percent more or less, or the number itself. Default: ChangeCount.
	Type string `json:"type,omitempty" rule:"enum=ChangeCount|PercentChangeCount|ExactCount,later=ServiceAllowedNextValue"`
	// Units or percent. Default: 1.
	Value int `json:"value,omitempty" rule:"min=1,max=10000"`
	// Time since the last action of any rule before this rule may act, 0 to 7 days. Default: 5m.
	Cooldown *Duration `json:"cooldown,omitempty"`
}

// AutoscaleNotificationDocument says who is notified of every change.
type AutoscaleNotificationDocument struct {
	// Azure's operation. Default: Scale.
	Operation string `json:"operation,omitempty" rule:"enum=Scale"`
	// Who gets mail from Azure. Nobody does from here: want webhooks, with a server that sends it.
	Email *AutoscaleEmailDocument `json:"email,omitempty"`
	// Servers that get a POST request.
	Webhooks []AutoscaleWebhookDocument `json:"webhooks,omitempty" rule:"items=10"`
}

// AutoscaleEmailDocument says who gets mail from Azure.
type AutoscaleEmailDocument struct {
	// Whether the administrator does.
	SendToSubscriptionAdministrator bool `json:"sendToSubscriptionAdministrator,omitempty"`
	// Whether other administrators do.
	SendToSubscriptionCoAdministrators bool `json:"sendToSubscriptionCoAdministrators,omitempty"`
	// Addresses.
	CustomEmails []string `json:"customEmails,omitempty" rule:"items=100,length=320"`
}

// AutoscaleWebhookDocument is a server that gets a POST request.
type AutoscaleWebhookDocument struct {
	// Where it is: an http or https URL; {{name}} stands for a named value.
	ServiceURI string `json:"serviceUri" rule:"required,free,length=2000"`
	// Values that every request has with it.
	Properties map[string]string `json:"properties,omitempty" rule:"items=50,free,blank,length=1024"`
}
