package api

import "time"

// TextRecord is a temporary TXT record.
type TextRecord struct {
	Name    string    `json:"name" example:"_acme-challenge.www.example.com"`
	Text    string    `json:"text"`
	TTL     int       `json:"ttl" doc:"Seconds"`
	Expires time.Time `json:"expiresAt"`
	By      string    `json:"by" doc:"Caller who set the record"`
}

// TextRecords lists records by name.
type TextRecords struct {
	Records List[TextRecord] `json:"records" nullable:"false"`
}

// RecordOrder is a request to set a TXT record.
type RecordOrder struct {
	Text   string `json:"text" maxLength:"1024" doc:"Text of the record, up to 1024 bytes. Other records at the same name are not affected"`
	For    string `json:"for,omitempty" maxLength:"32" doc:"Lifetime of the record, from 1s to 7 days. The default is one hour"`
	TTL    *int   `json:"ttl,omitempty" minimum:"0" maximum:"86400" doc:"TTL in seconds. The default is 60"`
	Reason string `json:"reason,omitempty" maxLength:"1024"`
}

// ChallengeChange is the response to a Challenge. It repeats the name and the value,
// because Caddy's acmeproxy module checks them.
type ChallengeChange struct {
	Change
	FQDN string `json:"fqdn" doc:"Record name from the request" example:"_acme-challenge.www.example.com."`
}

// Challenge is the request body sent by lego's httpreq provider and compatible clients.
type Challenge struct {
	FQDN  string `json:"fqdn" minLength:"1" maxLength:"1024" example:"_acme-challenge.www.example.com."`
	Value string `json:"value" maxLength:"1024"`
}
