// Package traffic checks that this build serves the same traffic as the latest release. It sends
// HTTP requests and DNS queries to real nodes, and compares what the client and the backend receive
// with a recording of that release. Each document runs in its own network namespace, so the test
// needs root. MERIDIAN_BINARY selects an existing build.
//
//	testdata/documents/NAME.txtar       a service document with its files and requests
//	testdata/recorded/NAME.txt          the results of the release
//	testdata/differences.yaml           the only differences that are allowed, with their reasons
//	testdata/bodies.txt                 compressed and damaged bodies
//	testdata/node.yaml                  the node file of documents that have none
//	testdata/service.yaml               the keys that are put before each service document
//
// # Documents
//
// Besides service.yaml and the files that it names, an archive can contain:
//
//	requests         the requests and queries, which are sent in order
//	node*.yaml       one file for each node; the first must have the addresses of testdata/node.yaml
//	setup            meridian commands to run first; "NAME = COMMAND" saves the first word printed as $NAME
//	www/PATH         served at http://127.0.0.11:9100/PATH; $jwks is the key set for tokens
//	records          served by the resolver at 127.0.0.11; a zone with an SOA record is signed
//
// Backends listen on ports 9000 and 9001 of 127.0.0.11. This entry of requests is sent four
// times, with names such as upload/orders/gzip:
//
//	> upload api=orders,stock coding=gzip,br
//	POST /$api
//	Content-Type: application/json
//	body @$coding
//	reply 201
//	Location: /7
//
// The first line is an HTTP request line, or "dns [tcp] QUERY" in the syntax of dnstest.Query.
// Each "reply STATUS" begins the next response of the backend, and the last one is repeated.
// The other lines are headers, or:
//
//	body TEXT      also a quoted Go string, COUNT*TEXT, or @NAME from bodies.txt with its coding;
//	               in a reply, @negotiated uses the best coding that the request accepts
//	chunked        sends the body without Content-Length
//	token CLAIMS   signs the JSON claims as $token
//	to HOST:PORT   sends the request to another listener
//	http2 CLIENT   uses HTTP/2 over TLS, at port 8443; tls_test.go lists the clients and the certificate files
//	all-headers    also records the headers that the gateway adds to every message
//	any-scope      masks the scope of the client subnet in a DNS answer
//	until TEXT     first repeats the request until its result contains TEXT
//	repeat COUNT   records the distinct results of COUNT attempts
//
// A reply with Accept-Ranges serves byte ranges. Values that change from run to run and the wording
// of error messages are masked, and the records of a DNS record set are sorted.
//
// # Recording
//
// After adding a request, record its document again. After a release, record all documents by
// leaving out -run, and empty differences.yaml. This command builds the release from its commit,
// and also accepts the absolute path of a binary:
//
//	go test ./e2e/released/traffic -run TestReplay/bodies -record 0.6.0=0234aa85
package traffic
