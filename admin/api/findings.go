package api

// FindingLastRegion is the Finding.Rule of a change that leaves a service without a working endpoint
// or application. Interactive clients ask for confirmation before they apply such a change.
const FindingLastRegion = "lastWorkingRegion"

// FindingOutOfContact is the Finding.Rule of a change that sets or clears an active location while nodes
// of other locations are out of contact. Interactive clients ask for confirmation then too.
const FindingOutOfContact = "outOfContact"

// FindingUnknownCheck is the Finding.Rule of a change whose bypass has a name that skips no safety check.
const FindingUnknownCheck = "unknownCheck"

// FindingCurrentState is the Finding.Rule with which a dry run describes an existing override of its object,
// or its active location.
const FindingCurrentState = "currentState"

// Refusal is the Finding.Severity of a check that would reject or hold a change.
const Refusal = "refusal"
