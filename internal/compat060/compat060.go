// Package compat060 reads and writes the gossip record of release 0.6.0.
package compat060
