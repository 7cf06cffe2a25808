// Package cost holds the benchmark of the whole API, which `make cost` runs. Its files need the build tag "cost".
//
// The benchmark calls every route of the public port and of the admin port on one node in virtual time, over HTTP. It does so with a usual
// amount of data, with ten times that in each dimension, and at the stated limits. It repeats the reads after a restart.
// testdata/requests.txt says how to call the routes that
// need a body or a preparation. A route that is not listed there is called with defaults, and must succeed.
//
// A cost is the CPU time of the process, so it includes the HTTP client and the in-memory log, but neither TLS, the kernel's sockets nor etcd.
// The exception is the routes that administer etcd, which are called on a node in real time.
package cost
