package webpush

import (
	"bytes"
	"crypto/ecdh"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/big"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"
)

// The subscription in RFC 8291, section 5.
const (
	exampleKey  = "BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4"
	exampleAuth = "BTBZMqHH6r4Tts7J_aSIgg"
	exampleURL  = "https://Push.Example.net:443/push/1"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func TestRFC8291Vector(t *testing.T) {
	const text = "When I grow up, I want to be a watermelon"
	const want = "DGv6ra1nlYgDCS1FRnbzlwAAEABBBP4z9KsN6nGRTbVYI_c7VJSPQTBtkgcy27mlmlMoZIIgDll6e3vCYLocInmYWAmS6TlzAC8wEqKK6PBru3jl7A_" +
		"yl95bQpu6cVPTpK4Mqgkf1CXztLVBSt2Ks3oZwbuwXPXLWyouBWLVWGNWQexSgSxsj_Qulcy4a-fN"
	s := must(ParseSubscription(exampleURL, exampleKey, exampleAuth))
	sender := must(ecdh.P256().NewPrivateKey(decode("yfWPiYE-n46HLnH0KqZOF1fJJU3MYrct3AELtAQ-oRw")))
	if got := encode(must(encrypt(s, []byte(text), sender, decode("DGv6ra1nlYgDCS1FRnbzlw")))); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	receiver := must(ecdh.P256().NewPrivateKey(decode("q1dXpw3UpT5VOmu_cf_v6ih07Aems3njxI-JWgLcM94")))
	if got, err := Decrypt(s, receiver, decode(want)); err != nil || string(got) != text {
		t.Errorf("Decrypt = %q, %v", got, err)
	}
	if bytes.Equal(must(Encrypt(s, nil))[:saltSize], must(Encrypt(s, nil))[:saltSize]) {
		t.Error("two messages have the same salt")
	}
}

func TestRequest(t *testing.T) {
	signer, to := must(NewSigner(must(NewKey()), "mailto:ops@example.org")), must(ParseSubscription(exampleURL, exampleKey, exampleAuth))
	for _, now := range []time.Time{time.Unix(1e9, 0), time.Unix(1e9, 0).Add(tokenLife)} {
		h := must(signer.Request(t.Context(), now, to, Message{Tag: "started-room", TTL: time.Minute})).Header
		if h.Get("TTL") != "60" || h.Get("Content-Encoding") != "aes128gcm" || !regexp.MustCompile(`^[\w-]{32}$`).MatchString(h.Get("Topic")) {
			t.Errorf("got the headers %v", h)
		}
		parts := regexp.MustCompile(`^vapid t=([\w-]+\.([\w-]+))\.([\w-]{86}), k=([\w-]+)$`).FindStringSubmatch(h.Get("Authorization"))
		if parts == nil || parts[4] != signer.PublicKey() {
			t.Fatalf("Authorization: %s", h.Get("Authorization"))
		}
		want := fmt.Sprintf(`{"aud":"https://push.example.net","exp":%d,"sub":"mailto:ops@example.org"}`, now.Add(tokenLife).Unix())
		if got := string(decode(parts[2])); got != want {
			t.Errorf("got the claims %s, want %s", got, want)
		}
		digest, signature := sha256.Sum256([]byte(parts[1])), decode(parts[3])
		key := must(ecdsa.ParseUncompressedPublicKey(elliptic.P256(), decode(parts[4])))
		if !ecdsa.Verify(key, digest[:], new(big.Int).SetBytes(signature[:32]), new(big.Int).SetBytes(signature[32:])) {
			t.Error("the signature is invalid")
		}
	}
}

// This test only parses URLs.
func TestKnownServices(t *testing.T) {
	for endpoint, want := range map[string]bool{
		"https://fcm.googleapis.com/fcm/send/a": true, "HTTPS://FCM.googleapis.com:443/wp/a": true, "https://web.push.apple.com/a": true,
		"https://updates.push.services.mozilla.com/wpush/v2/a": true, "https://wns2-par02p.notify.windows.com/w/?token=a%2b": true,

		"http://fcm.googleapis.com/a": false, "https://fcm.googleapis.com:8443/a": false, "https://fcm.googleapis.com.example.org/a": false,
		"https://fcm.googleapis.com@example.org/a": false, "https://user@fcm.googleapis.com/a": false, "https://example.org/.push.apple.com": false,
		"https://example.org#.push.apple.com": false, "https://notpush.apple.com/a": false, "https://storage.googleapis.com/a": false,
		"https://127.0.0.1/a": false, "https://[::1%25.push.apple.com]/a": false, "": false,
	} {
		if _, err := ServiceOf(KnownServices(), endpoint); (err == nil) != want || !want && !errors.Is(err, ErrService) {
			t.Errorf("ServiceOf(%q) = %v, want allowed: %v", endpoint, err, want)
		}
	}
}

func TestParseService(t *testing.T) {
	for text, want := range map[string]Service{
		" Push.Example.org ": "https://push.example.org", "https://*.example.org:443/": "https://*.example.org", "http://127.0.0.1:80": "http://127.0.0.1",
		"*": "", "*.": "", "https://a*.example.org": "", "https://example.org/path": "", "ftp://example.org": "", "": "",
	} {
		if got, err := ParseService(text); got != want || (err == nil) != (want != "") {
			t.Errorf("ParseService(%q) = %q, %v; want %q", text, got, err, want)
		}
	}
}

func TestParseSubscription(t *testing.T) {
	if _, err := ParseSubscription(exampleURL, strings.NewReplacer("-", "+", "_", "/").Replace(exampleKey)+"=", exampleAuth+"=="); err != nil {
		t.Errorf("padded base64: %v", err)
	}
	for _, c := range [][3]string{{"", exampleKey, exampleAuth}, {exampleURL, "BA" + exampleKey[2:], exampleAuth}, {exampleURL, exampleKey, "AAAA"}} {
		if _, err := ParseSubscription(c[0], c[1], c[2]); !errors.Is(err, ErrInvalid) {
			t.Errorf("ParseSubscription(%q) = %v, want ErrInvalid", c, err)
		}
	}
}

// A request for any allowed subscription is addressed to a host of a known service.
func FuzzSubscription(f *testing.F) {
	f.Add("https://web.push.apple.com/a?b#c", exampleKey, exampleAuth)
	signer := must(NewSigner(must(NewKey()), "mailto:ops@example.org"))
	known := regexp.MustCompile(`^(fcm\.googleapis\.com|updates\.push\.services\.mozilla\.com|.*\.push\.apple\.com|.*\.notify\.windows\.com)$`)
	f.Fuzz(func(t *testing.T, endpoint, key, auth string) {
		_, _ = ParseService(endpoint)
		s, err := ParseSubscription(endpoint, key, auth)
		if _, denied := ServiceOf(KnownServices(), endpoint); err != nil || denied != nil {
			return
		}
		r, err := signer.Request(t.Context(), time.Now(), s, Message{})
		if err != nil {
			return
		}
		if u := must(url.Parse(r.URL.String())); u.Scheme != "https" || u.Port() != "" || !known.MatchString(u.Hostname()) {
			t.Errorf("%q is sent to %v", endpoint, u)
		}
	})
}
