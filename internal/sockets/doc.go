// Package sockets finds the process on this machine that owns a TCP socket. It works only on Linux.
package sockets
