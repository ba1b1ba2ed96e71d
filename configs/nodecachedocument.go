package configs

// NodeCacheSection configures where the gateway caches responses and values.
type NodeCacheSection struct {
	// Maximum size of the internal cache, in MiB. Default: a sixteenth of the memory of the
	// container or machine, between 8 and 64.
	SizeMiB int `json:"sizeMiB,omitempty" rule:"min=1,max=1048576"`
	// Redis server to use as the external cache. Default: none.
	Redis *RedisSection `json:"redis,omitempty"`
}

// RedisSection configures the connection to a Redis server.
type RedisSection struct {
	// Address of the server, as host:port.
	Address string `json:"address" rule:"required,env,length=300"`
	// Number of the database. Default: 0.
	Database int `json:"database,omitempty" rule:"min=0,max=65535"`
	// Prefix of all keys, which separates services that share a database. It may contain
	// letters, digits, dots, hyphens and underscores. Default: meridian.
	KeyPrefix string `json:"keyPrefix,omitempty" rule:"env,length=64"`
	// Name of the Redis user. Default: the default user.
	Username string `json:"username,omitempty" rule:"env,length=256"`
	// File that contains the password. It is read for each new connection.
	PasswordFile string `json:"passwordFile,omitempty" rule:"env"`
	// Name of the secret that contains the password, as an alternative to passwordFile.
	PasswordSecret string `json:"passwordSecret,omitempty" rule:"length=64"`
	// Whether to connect with TLS. Default: false.
	TLS bool `json:"tls,omitempty"`
	// PEM file with the CAs that verify the server's certificate. Default: the system's CAs.
	CAFile string `json:"caFile,omitempty" rule:"env"`
	// Timeout for connecting and for each command, between 10ms and 3s.
	// Default: 250ms.
	Timeout Duration `json:"timeout,omitempty"`
}
