package recognize

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
)

var errLanguage = errors.New("the server refuses the language")

// whisperCodes maps the BCP 47 languages that Whisper knows under another code.
var whisperCodes = map[string]string{"nb": "no", "fil": "tl", "jv": "jw", "cmn": "zh", "iw": "he", "in": "id", "ji": "yi"}

// whisperLanguages lists the codes of Whisper's models. Not every version of whisper.cpp refuses others.
var whisperLanguages = strings.Fields(`af am ar as az ba be bg bn bo br bs ca cs cy da de el en es et eu fa fi fo fr gl gu ha haw he hi hr ht hu hy
	id is it ja jw ka kk km kn ko la lb ln lo lt lv mg mi mk ml mn mr ms mt my ne nl nn no oc pa pl ps pt ro ru sa sd si sk sl sn so sq sr su sv sw
	ta te tg th tk tl tr tt uk ur uz vi yi yo yue zh`)

// dialect holds the server's type and the languages that it has refused. It is safe for concurrent use.
type dialect struct {
	whisperCPP atomic.Bool
	refused    sync.Map // language codes; they have at most three letters, which bounds their number
}

// code returns the code to send for a BCP 47 tag, or "" if the server has to detect the language.
func (d *dialect) code(tag string) string {
	code, _, _ := strings.Cut(strings.ToLower(tag), "-") // these servers accept no region
	code = cmp.Or(whisperCodes[code], code)
	if _, refused := d.refused.Load(code); refused || code == "und" || d.whisperCPP.Load() && !slices.Contains(whisperLanguages, code) {
		return ""
	}
	return code
}
