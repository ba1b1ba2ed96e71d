package api

// FindingLastRegion is the Finding.Rule of a dry run that would leave a service without a working
// endpoint. Interactive clients ask for confirmation before they apply such a change.
const FindingLastRegion = "lastWorkingRegion"
