package translate

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"unicode/utf8"

	"rotunda/control/caption"
	"rotunda/internal/dependency"
)

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// exchange translates "A secret plan." with a server that sends the given response. It also returns the request as text.
func exchange(t *testing.T, url, source, target string, status int, response string) (request, answer string, err error) {
	c, err := New(Config{URL: url, Model: "small", APIKey: "the-key"})
	if err != nil {
		t.Fatal(err)
	}
	c.http.Transport = roundTripper(func(r *http.Request) (*http.Response, error) {
		body, _ := io.ReadAll(r.Body)
		request += r.URL.Path + " " + r.Header.Get("Authorization") + " " + string(body)
		return &http.Response{StatusCode: status, Header: http.Header{"Location": {"/elsewhere"}}, Body: io.NopCloser(strings.NewReader(response))}, nil
	})
	answer, err = c.Translate(t.Context(), "A secret plan.", source, target)
	return request, answer, err
}

func chatResponse(content string) string {
	quoted, _ := json.Marshal(content)
	return `{"choices":[{"message":{"role":"assistant","content":` + string(quoted) + `}}]}`
}

func TestChatRequest(t *testing.T) {
	for url, path := range map[string]string{"http://llm.test": "/v1", "http://llm.test/api/v1/": "/api/v1", "http://llm.test/x/chat/completions?v=1": "/x"} {
		request, answer, err := exchange(t, url, "en", "zh-Hant", http.StatusOK, chatResponse("<think>Hm.</think>\n秘密\n計畫"))
		if answer != "秘密 計畫" || !strings.HasPrefix(request, path+`/chat/completions Bearer the-key {"model":"small",`) ||
			!strings.Contains(request, "from English into Traditional Chinese") || !strings.HasSuffix(request, `{"role":"user","content":"A secret plan."}]}`) {
			t.Errorf("%s: sent %s, and got %q, %v", url, request, answer, err)
		}
	}
}

func TestLibreTranslateRequest(t *testing.T) {
	for tag, code := range map[string]string{"en-US": "en", "zh-TW": "zh-Hant", "zh-Hans": "zh", "pt-BR": "pt-BR", "pt-PT": "pt", "no": "nb", "und": "auto"} {
		request, answer, err := exchange(t, "http://libre.test/translate/", tag, "es-MX", http.StatusOK, `{"translatedText":"Un plan."}`)
		want := `/translate  {"api_key":"the-key","format":"text","q":"A secret plan.","source":"` + code + `","target":"es"}`
		if answer != "Un plan." || request != want {
			t.Errorf("%s: sent %s, and got %q, %v", tag, request, answer, err)
		}
	}
}

func TestErrorsNameTheirCause(t *testing.T) {
	for _, c := range []struct {
		path     string
		status   int
		response string
		cause    dependency.Cause
		remedy   string
		is       error
	}{
		{"/v1", 401, `{"error":{"message":"Incorrect API key the-key"}}`, dependency.Credentials, "translation.key_file", nil},
		{"/v1", 404, `{"error":{"message":"model 'small' not found"}}`, dependency.Configuration, "translation.model", nil},
		{"/v1", 404, `<html>A secret plan.`, dependency.Configuration, "/translate for LibreTranslate", nil},
		{"/v1", 307, ``, dependency.Configuration, "translation.url", nil},
		{"/v1", 503, `{"error":{"message":"Loading model"}}`, dependency.Failing, "translation.url", nil},
		{"/v1", 200, `{"translatedText":"Un plan."}`, dependency.Configuration, "/translate for LibreTranslate", nil},
		{"/v1", 200, `{"choices":[{"message":{"content":null,"reasoning_content":"Hm."}}]}`, dependency.Failing, "without reasoning", ErrAnswer},
		{"/translate", 400, `{"error":"xx is not supported"}`, dependency.Configuration, "translation.url", ErrLanguage},
		{"/translate", 400, `{"error":"Please contact the server operator to get an API key"}`, dependency.Credentials, "translation.key_file", nil},
		{"/translate", 429, `{"error":"Slowdown: 1 per 1 minute"}`, dependency.RateLimited, "translation.url", nil},
		{"/translate", 500, `{"error":"Cannot translate text: A secret plan."}`, dependency.Failing, "translation.url", nil},
	} {
		request, _, err := exchange(t, "http://server.test"+c.path, "en", "es", c.status, c.response)
		if err == nil {
			t.Fatalf("%+v: no error", c)
		}
		d := dependency.Diagnose(err)
		if d.Cause != c.cause || !strings.Contains(d.Remedy, c.remedy) || errors.Is(err, ErrLanguage) != (c.is == ErrLanguage) || errors.Is(err, ErrAnswer) != (c.is == ErrAnswer) {
			t.Errorf("%+v: %s", c, d.Explain())
		}
		if strings.Contains(d.Error, "secret") || strings.Contains(d.Error, "the-key") || strings.Contains(request, "/elsewhere") {
			t.Errorf("%+v: the error is %q, after the requests %s", c, d.Error, request)
		}
	}
}

func TestCheck(t *testing.T) {
	for _, c := range []struct {
		original, answer string
		ok               bool
	}{
		{"一石二鸟", "To kill two birds with one stone, as they say.", true},
		{"In the US. Really.", "En EE.UU. De verdad.Sí, a las 10.30.", true},
		{"See Example.org/a, or https://example.org.", "Mira https://example.org. O example.org/a", true},
		{"Yes.", strings.Repeat("Sí. ", 20), false},
		{"Yes.", " \u200b\n", false},
		{"Say hello.", "Visita https://example.com", false},
		{"Say hello.", "Visita EXAMPLE.COM", false},
		{"Say hello.", "请访问x.example/a", false},
		{"See example.org.", "Mira example.org.example.com", false},
	} {
		if got, err := check(c.original, c.answer); c.ok && got != c.answer || errors.Is(err, ErrAnswer) == c.ok {
			t.Errorf("check(%q, %q) = %q, %v", c.original, c.answer, got, err)
		}
	}
}

func FuzzResponse(f *testing.F) {
	f.Add(chatResponse("<think>a</think>b"))
	f.Add(`{"translatedText":"a\nb"}`)
	f.Fuzz(func(t *testing.T, response string) {
		for _, path := range []string{"/v1", "/translate"} {
			_, answer, err := exchange(t, "http://server.test"+path, "en", "es", http.StatusOK, response)
			if err == nil && (answer == "" || len(answer) > caption.TextMax || !utf8.ValidString(answer) || strings.ContainsAny(answer, "\r\n")) {
				t.Errorf("the response %q gives %q", response, answer)
			}
		}
	})
}
