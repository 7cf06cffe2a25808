package translate

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"rotunda/control/caption"
	"rotunda/internal/dependency"
)

// libreTranslate is LibreTranslate's route /translate.
type libreTranslate struct{ key string }

func (l libreTranslate) request(text, source, target string) (any, string) {
	body := map[string]string{"q": text, "source": libreCode(source), "target": libreCode(target), "format": "text"}
	if l.key != "" {
		body["api_key"] = l.key
	}
	return body, ""
}

// libreCode returns LibreTranslate's code for a tag. It knows only two variants of languages.
func libreCode(tag string) string {
	switch base, script := caption.BaseAndScript(tag); {
	case base == caption.Undetermined:
		return "auto"
	case base == "zh" && script == "Hant":
		return "zh-Hant"
	case tag == "pt-BR":
		return tag
	case base == "fil":
		return "tl"
	default:
		return base
	}
}

func (libreTranslate) answer(body []byte) (string, bool) {
	var response struct{ TranslatedText *string }
	if json.Unmarshal(body, &response) != nil || response.TranslatedText == nil {
		return "", false
	}
	return *response.TranslatedText, true
}

func (libreTranslate) refine(fault *dependency.Fault, status int, message string) {
	switch {
	case status != http.StatusBadRequest:
	case strings.Contains(message, "api key"):
		fault.Cause, fault.Key, fault.Remedy = dependency.Credentials, keys.Credentials, "set translation.key_file to a file with a valid API key"
	case strings.Contains(message, "is not supported"), strings.Contains(message, "is not available"):
		fault.Err = fmt.Errorf("%w: %w", ErrLanguage, fault.Err)
	}
}
