package embedding

import "strings"

// words are the labels of the player's controls.
type words struct {
	Listen       string `json:"listen"`
	Pause        string `json:"pause"`
	Connecting   string `json:"connecting"`
	Reconnecting string `json:"reconnecting"`
	Delayed      string `json:"delayed"`
	Bot          string `json:"bot"`
	Voices       string `json:"voices"`
	Attendance   string `json:"attendance"`
	Volume       string `json:"-"`
	Terms        string `json:"-"`
	Privacy      string `json:"-"`
	Contact      string `json:"-"`
}

// english is the fallback for languages without a translation.
var english = words{"Listen", "Pause", "Connecting…", "Reconnecting…", "A few seconds behind", "bot", "Bots that receive each voice separately:", "The host sees which signed-in users listen, and for how long", "Volume", "Terms", "Privacy", "Contact"}

// translations holds the labels in the web client's other languages, by primary language subtag.
var translations = map[string]words{
	"es": {"Escuchar", "Pausar", "Conectando…", "Reconectando…", "Con unos segundos de retraso", "bot", "Bots que reciben cada voz por separado:", "El anfitrión ve qué usuarios con sesión escuchan y cuánto tiempo", "Volumen", "Condiciones", "Privacidad", "Contacto"},
	"pt": {"Ouvir", "Pausar", "Conectando…", "Reconectando…", "Com alguns segundos de atraso", "bot", "Bots que recebem cada voz separadamente:", "O anfitrião vê quais usuários com login ouvem e por quanto tempo", "Volume", "Termos", "Privacidade", "Contato"},
	"fr": {"Écouter", "Mettre en pause", "Connexion…", "Reconnexion…", "Avec quelques secondes de retard", "robot", "Robots qui reçoivent chaque voix séparément\u00a0:", "L’hôte voit quels utilisateurs connectés écoutent, et combien de temps", "Volume", "Conditions", "Confidentialité", "Contact"},
	"id": {"Dengarkan", "Jeda", "Menghubungkan…", "Menghubungkan ulang…", "Tertinggal beberapa detik", "bot", "Bot yang menerima setiap suara secara terpisah:", "Host melihat siapa yang masuk akun dan berapa lama mendengarkan", "Volume", "Ketentuan", "Privasi", "Kontak"},
	"ar": {"استمع", "إيقاف مؤقت", "جارٍ الاتصال…", "إعادة الاتصال…", "متأخر بضع ثوانٍ", "روبوت", "روبوتات تتلقى كل صوت على حدة:", "يرى المضيف من استمع من المسجّلين ومدة استماعه", "مستوى الصوت", "الشروط", "الخصوصية", "اتصل بنا"},
	"hi": {"सुनें", "रोकें", "जुड़ रहा है…", "फिर जुड़ रहा है…", "कुछ सेकंड पीछे", "बॉट", "हर आवाज़ अलग-अलग पाने वाले बॉट:", "होस्ट देख सकता है कि साइन इन किए किन लोगों ने कितनी देर सुना", "आवाज़ का स्तर", "शर्तें", "निजता", "संपर्क"},
}

// wordsOf returns the labels for a room's language.
func wordsOf(language string) words {
	primary, _, _ := strings.Cut(strings.ToLower(language), "-")
	if w, ok := translations[primary]; ok {
		return w
	}
	return english
}
