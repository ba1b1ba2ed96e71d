// Package decide is the stage that draws conclusions: whether applications work, where steering moves requests,
// which location is active, how many gateways a location needs, and how a drill proceeds. It also has the
// forecasts on which these decisions rely.
package decide
