// Package applications runs real applications behind the unedited files of `meridian init --backend`.
// Unlike mock backends, they notice when a gateway changes a header, a path or the framing of a body.
//
// Each application gets its own two-node cluster, in network namespaces without a route out:
//
//	clients ─┬─ node in westus2 ──── 10.0.1.0/24 ─┬─ server
//	         └─ node in westeurope ─ 10.0.2.0/24 ─┘
//
// One server listens at the backend addresses of both locations, and each address is private to its
// location. Clients always connect to the first location, as if they had cached its DNS answer.
// They run once while that location serves them, and once while it is disabled. The gateways'
// metrics must confirm the route. init gets no --path, so the backends must be healthy with the
// response that the application gives at "/".
//
// To add an application, add a row to TestApplications, and a directory in testdata with two scripts.
// Both run in a temporary copy of that directory, with the service's public name in PUBLIC_HOST:
//
//   - server.sh serves HTTP on port 80. Configure it as for any proxy that terminates TLS, with no
//     settings that are specific to Meridian.
//   - client.sh exits 0 if the application works. PHASE is "direct" or "relayed", so that the two
//     runs can use different names for their data.
//
// The test needs root, the programs in .ci/packages, and MinIO from `.ci/conda minio=minio-server`.
// MERIDIAN_BINARY selects an existing build:
//
//	PATH=$PATH:$PWD/bin/conda/bin MERIDIAN_BINARY=bin/meridian go test ./e2e/applications -run /django
package applications
