package webhook

import (
	"crypto/ed25519"
	"encoding/base64"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"rotunda/control/delivery"
)

func secrets(t testing.TB, texts ...string) (out []Secret) {
	t.Helper()
	for _, s := range texts {
		secret, err := ParseSecret(s)
		if err != nil {
			t.Fatal(err)
		}
		out = append(out, secret)
	}
	return out
}

// During a secret rotation, receivers can verify a message with either the old or the new secret.
func TestSignaturesAreStandard(t *testing.T) {
	older, newer := NewSecret(), NewSecret()
	seed := strings.Repeat("k", ed25519.SeedSize)
	private := privatePrefix + base64.StdEncoding.EncodeToString([]byte(seed))
	all := secrets(t, newer, older, private)
	h, body := http.Header{}, []byte(`{"room":"r","seq":1}`)
	sign(h, all, "r_1", time.Now(), body)
	for _, s := range []string{older, newer} {
		receiver, err := standardwebhooks.NewWebhook(s)
		if err != nil {
			t.Fatal(err)
		}
		if err := receiver.Verify(body, h); err != nil {
			t.Errorf("Verify failed: %v", err)
		}
		if receiver.Verify([]byte(`{"room":"r","seq":2}`), h) == nil {
			t.Error("the signature is valid for a different body")
		}
	}
	stranger, err := standardwebhooks.NewWebhook(NewSecret())
	if err != nil || stranger.Verify(body, h) == nil {
		t.Errorf("want an unrelated secret to fail verification: %v", err)
	}

	public, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(all[2].Public(), publicPrefix))
	if err != nil {
		t.Fatal(err)
	}
	signatures := strings.Fields(h.Get("webhook-signature"))
	signature, ok := strings.CutPrefix(signatures[len(signatures)-1], "v1a,")
	raw, err := base64.StdEncoding.DecodeString(signature)
	message := h.Get("webhook-id") + "." + h.Get("webhook-timestamp") + "." + string(body)
	if err != nil || !ok || !ed25519.Verify(public, []byte(message), raw) {
		t.Errorf("the ed25519 signature %q is invalid", signature)
	}
}

func TestInvalidSecrets(t *testing.T) {
	for _, s := range []string{"", "hello", "whsec_", "whsec_!!", "whsec_c2hvcnQ=", "whsk_c2hvcnQ=", "whsec_whsk_" + strings.Repeat("A", 40)} {
		if _, err := ParseSecret(s); err == nil {
			t.Errorf("ParseSecret(%q) succeeded, want an error", s)
		} else if s != "" && len(s) > 8 && strings.Contains(err.Error(), s[6:]) {
			t.Errorf("the error reveals the secret: %v", err)
		}
	}
}

func TestAllowedAddresses(t *testing.T) {
	office := []netip.Prefix{netip.MustParsePrefix("10.1.0.0/16")}
	for address, want := range map[string]bool{
		"192.0.2.7": true, "2001:db8::7": true, "10.1.2.3": true, "10.2.2.3": false, "127.0.0.1": false, "::1": false, "::ffff:127.0.0.1": false, "::ffff:10.1.2.3": true,
		"169.254.169.254": false, "fe80::1": false, "fd00:ec2::254": false, "172.16.0.1": false, "192.168.1.1": false, "100.64.0.1": false, "0.0.0.0": false,
		"::": false, "224.0.0.1": false, "255.255.255.255": false, "64:ff9b::a9fe:a9fe": false, "2002:7f00:1::": false, "198.18.0.1": false,
	} {
		if got := delivery.Allowed(netip.MustParseAddr(address), office); got != want {
			t.Errorf("%s: %v, want %v", address, got, want)
		}
	}
}
