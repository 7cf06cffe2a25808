package embedding

import "strings"

// words are what the player's controls say.
type words struct {
	Listen       string `json:"listen"`
	Pause        string `json:"pause"`
	Connecting   string `json:"connecting"`
	Reconnecting string `json:"reconnecting"`
	Delayed      string `json:"delayed"`
	Volume       string `json:"-"`
}

// english is said where the room's language has no words here.
var english = words{"Listen", "Pause", "Connecting…", "Reconnecting…", "A few seconds behind", "Volume"}

// spoken are the words in the other languages of the web client, by primary subtag.
var spoken = map[string]words{
	"es": {"Escuchar", "Pausar", "Conectando…", "Reconectando…", "Con unos segundos de retraso", "Volumen"},
	"pt": {"Ouvir", "Pausar", "Conectando…", "Reconectando…", "Com alguns segundos de atraso", "Volume"},
	"fr": {"Écouter", "Mettre en pause", "Connexion…", "Reconnexion…", "Avec quelques secondes de retard", "Volume"},
	"id": {"Dengarkan", "Jeda", "Menghubungkan…", "Menghubungkan ulang…", "Tertinggal beberapa detik", "Volume"},
	"ar": {"استمع", "إيقاف مؤقت", "جارٍ الاتصال…", "إعادة الاتصال…", "متأخر بضع ثوانٍ", "مستوى الصوت"},
	"hi": {"सुनें", "रोकें", "जुड़ रहा है…", "फिर जुड़ रहा है…", "कुछ सेकंड पीछे", "आवाज़ का स्तर"},
}

// wordsOf are the words of the language that a room names.
func wordsOf(language string) words {
	primary, _, _ := strings.Cut(strings.ToLower(language), "-")
	if w, ok := spoken[primary]; ok {
		return w
	}
	return english
}
