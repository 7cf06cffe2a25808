//go:build ignore

// Opens a room, records it, lets two people in, and keeps the recording when the room is over. The standard library is enough:
//
//	go run backend.go https://audio.example.org token.key
package main

import (
	"bufio"
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"strings"
	"time"
)

var (
	node = os.Args[1]
	key  = readKey(os.Args[2]) // made by rotunda keygen
)

func main() {
	var created struct{ ID string }
	answer := call(token(claims{"sub": "backend", "scope": "room:create"}), "POST", "/v1/rooms", claims{"title": "Lesson 42", "externalId": "lesson-42"})
	must(json.NewDecoder(answer.Body).Decode(&created))
	room := "/v1/rooms/" + created.ID
	manager := token(claims{"sub": "backend", "room": created.ID, "scope": "room:manage"})
	call(manager, "POST", room+"/recording", nil)
	// Only speakers who consent are recorded. Grace consented in our app; the page asks anyone else.
	call(token(claims{"sub": "u17", "name": "Grace", "room": created.ID}), "PUT", room+"/recording/agreement", nil)
	for _, p := range []struct{ sub, name, role string }{{"u17", "Grace", "speaker"}, {"u18", "Alan", "listener"}} {
		fmt.Printf("%s: %s/r/%s#token=%s\n", p.name, node, created.ID, token(claims{"sub": p.sub, "name": p.name, "role": p.role, "room": created.ID}))
	}

	lines := bufio.NewReader(call(manager, "GET", room+"/events", nil).Body)
	for event := ""; event != "ended"; {
		line, err := lines.ReadString('\n')
		must(err)
		if name, ok := strings.CutPrefix(line, "event: "); ok {
			event = strings.TrimSpace(name)
			fmt.Println(event)
		}
	}

	recording, err := io.ReadAll(call(manager, "GET", room+"/recording.opus", nil).Body)
	must(err)
	must(os.WriteFile("lesson-42.opus", recording, 0o644))
	fmt.Println("lesson-42.opus")
}

type claims map[string]any

// token says who somebody is, and what they may do.
func token(c claims) string {
	c["iss"], c["aud"], c["jti"] = "rotunda", "rotunda", rand.Text()
	c["iat"], c["exp"] = time.Now().Unix(), time.Now().Add(4*time.Hour).Unix()
	x := base64.RawURLEncoding.EncodeToString(key.Public().(ed25519.PublicKey))
	thumbprint := sha256.Sum256([]byte(`{"crv":"Ed25519","kty":"OKP","x":"` + x + `"}`)) // RFC 7638
	text := part(claims{"alg": "EdDSA", "kid": base64.RawURLEncoding.EncodeToString(thumbprint[:])}) + "." + part(c)
	return text + "." + base64.RawURLEncoding.EncodeToString(ed25519.Sign(key, []byte(text)))
}

func part(c claims) string {
	b, err := json.Marshal(c)
	must(err)
	return base64.RawURLEncoding.EncodeToString(b)
}

func call(bearer, method, path string, body claims) *http.Response {
	b, err := json.Marshal(body)
	must(err)
	r, err := http.NewRequest(method, node+path, nil)
	must(err)
	r.Header.Set("Authorization", "Bearer "+bearer)
	if body != nil {
		r.Body = io.NopCloser(bytes.NewReader(b))
		r.Header.Set("Content-Type", "application/json")
	}
	answer, err := http.DefaultClient.Do(r)
	must(err)
	if answer.StatusCode >= 300 {
		why, _ := io.ReadAll(answer.Body)
		log.Fatalf("%s %s: %s %s", method, path, answer.Status, why)
	}
	return answer
}

func readKey(file string) ed25519.PrivateKey {
	b, err := os.ReadFile(file)
	must(err)
	block, _ := pem.Decode(b)
	parsed, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	must(err)
	return parsed.(ed25519.PrivateKey)
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
