// Package compat060 reads and writes the forms in which release 0.6.0 talks to other nodes. A node sends them only while a node of
// that release is present. The release after 0.7.0 can delete this package and every call of it.
package compat060
