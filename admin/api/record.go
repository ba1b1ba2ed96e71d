package api

import "time"

// TextRecord is a TXT record that lives for a while.
type TextRecord struct {
	Name    string    `json:"name" example:"_acme-challenge.www.example.com"`
	Text    string    `json:"text"`
	TTL     int       `json:"ttl" doc:"Seconds"`
	Expires time.Time `json:"expiresAt"`
	By      string    `json:"by" doc:"Who set it"`
}

// TextRecords lists records by name.
type TextRecords struct {
	Records List[TextRecord] `json:"records" nullable:"false"`
}

// RecordOrder sets a TXT record.
type RecordOrder struct {
	Text   string `json:"text" maxLength:"1024" doc:"At most 1024 octets. Others at the name stay"`
	For    string `json:"for,omitempty" maxLength:"32" doc:"How long it is answered, 1s to 7 days; an hour without"`
	TTL    *int   `json:"ttl,omitempty" minimum:"0" maximum:"86400" doc:"Seconds that resolvers may keep it; 60 without"`
	Reason string `json:"reason,omitempty" maxLength:"1024"`
}

// ChallengeChange is the response to a Challenge. It repeats the name and the value,
// because Caddy's acmeproxy module checks them.
type ChallengeChange struct {
	Change
	FQDN string `json:"fqdn" doc:"Record name from the request" example:"_acme-challenge.www.example.com."`
}

// Challenge is what lego's provider httpreq and its like send.
type Challenge struct {
	FQDN  string `json:"fqdn" minLength:"1" maxLength:"1024" example:"_acme-challenge.www.example.com."`
	Value string `json:"value" maxLength:"1024"`
}
