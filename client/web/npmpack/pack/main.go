// Command pack writes the npm package of the JavaScript client to standard output. Its argument is the directory of the
// built client. "make release" runs it.
package main

import (
	"log"
	"os"

	"rotunda"
	"rotunda/client/web/npmpack"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) != 2 {
		log.Fatal("usage: pack DIRECTORY")
	}
	packed, err := npmpack.Pack(os.DirFS(os.Args[1]), rotunda.Version())
	if err != nil {
		log.Fatal(err)
	}
	if _, err := os.Stdout.Write(packed); err != nil {
		log.Fatal(err)
	}
}
