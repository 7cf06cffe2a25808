package embedding

import (
	"maps"
	"slices"
	"strings"

	"rotunda/control/caption"
)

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
	Automatic    string `json:"automatic"`
	NoCaptions   string `json:"noCaptions"`
	Failed       string `json:"failed"`
	Captions     string `json:"-"`
	Language     string `json:"-"`
	Volume       string `json:"-"`
	Terms        string `json:"-"`
	Privacy      string `json:"-"`
	Contact      string `json:"-"`

	AudioLanguage string `json:"-"`
	Original      string `json:"-"`
	NoInterpreter string `json:"noInterpreter"`
	Spotlight     string `json:"-"`
	Unsupported   string `json:"unsupported"`
	GoLive        string `json:"-"`

	Unavailable  string `json:"-"`
	Disabled     string `json:"-"`
	Locked       string `json:"locked"`
	Refused      string `json:"refused"`
	Next         string `json:"-"`      // {} stands for a date and time
	InLine       string `json:"inLine"` // {} stands for a position
	Retrying     string `json:"retrying"`
	Disconnected string `json:"disconnected"`
	Idle         string `json:"-"`

	Translated       string `json:"translated"`
	ShowOriginal     string `json:"-"`
	RecognizerFails  string `json:"recognizer"`
	TranslationFails string `json:"translation"`
	Uncaptioned      string `json:"uncaptioned"` // {} stands for names
}

// english is the fallback for languages without a translation.
var english = words{
	"Listen", "Pause", "Connecting…", "Reconnecting…", "A few seconds behind", "bot", "Bots that receive each voice separately:",
	"The host sees which signed-in users listen, and for how long", "Automatic captions", "No captions yet", "Captions could not be loaded",
	"Captions", "Caption language", "Volume", "Terms", "Privacy", "Contact", "Audio language", "Original audio", "No interpreter on air",
	"Current question and poll", "This browser cannot play the audio.",
	"Skip to live",
	"This room is not available. It may be private, or its link may be wrong.",
	"This service does not allow embedding. Its operator can allow it with the setting http.embed.",
	"The room is locked, so new listeners cannot join.",
	"You cannot listen here. Open the room to learn why.",
	"Next: {}",
	"No place is free. You are number {} in line.",
	"The replay could not be loaded. Trying again…",
	"Cannot connect right now. Try again.",
	"Nothing scheduled yet",
	"Machine translation", "Show original", "Automatic captions are not working right now.", "Translation is not working right now.",
	"Not captioned: {}",
}

// translations holds the labels in the web client's languages.
var translations = map[string]words{
	"en": english,
	"es": {
		"Escuchar", "Pausar", "Conectando…", "Reconectando…", "Con unos segundos de retraso", "bot", "Bots que reciben cada voz por separado:",
		"El anfitrión ve qué usuarios con sesión escuchan y cuánto tiempo", "Subtítulos automáticos", "Aún no hay subtítulos",
		"No se pudieron cargar los subtítulos", "Subtítulos", "Idioma de los subtítulos", "Volumen", "Condiciones", "Privacidad", "Contacto",
		"Idioma del audio", "Audio original", "Ningún intérprete al aire", "Pregunta y encuesta actuales",
		"Este navegador no puede reproducir el audio.",
		"Volver al directo",
		"Esta sala no está disponible. Puede que sea privada o que el enlace sea incorrecto.",
		"Este servicio no permite insertar salas. Su operador puede permitirlo con el ajuste http.embed.",
		"La sala está cerrada y no admite nuevos oyentes.",
		"No puedes escuchar aquí. Ve a la sala para saber por qué.",
		"Próxima: {}",
		"No hay plazas libres. Eres el número {} de la cola.",
		"No se pudo cargar la grabación. Reintentando…",
		"No se puede conectar ahora. Inténtalo de nuevo.",
		"Aún no hay nada programado",
		"Traducción automática", "Mostrar original", "Los subtítulos automáticos no funcionan ahora.", "La traducción no funciona ahora.",
		"Sin subtítulos: {}",
	},
	"pt": {
		"Ouvir", "Pausar", "Conectando…", "Reconectando…", "Com alguns segundos de atraso", "bot", "Bots que recebem cada voz separadamente:",
		"O anfitrião vê quais usuários com login ouvem e por quanto tempo", "Legendas automáticas", "Ainda não há legendas",
		"Não foi possível carregar as legendas", "Legendas", "Idioma das legendas", "Volume", "Termos", "Privacidade", "Contato", "Idioma do áudio",
		"Áudio original", "Nenhum intérprete no ar", "Pergunta e enquete atuais", "Este navegador não consegue reproduzir o áudio.",
		"Voltar ao vivo",
		"Esta sala não está disponível. Ela pode ser privada, ou o link pode estar errado.",
		"Este serviço não permite incorporar salas. O operador pode permitir com a configuração http.embed.",
		"A sala está trancada e não aceita novos ouvintes.",
		"Você não pode ouvir aqui. Vá para a sala para saber o motivo.",
		"Próxima: {}",
		"Não há vagas. Você é o número {} da fila.",
		"Não foi possível carregar a gravação. Tentando novamente…",
		"Não é possível conectar agora. Tente novamente.",
		"Nada agendado ainda",
		"Tradução automática", "Mostrar original", "As legendas automáticas não estão funcionando.", "A tradução não está funcionando.",
		"Sem legendas: {}",
	},
	"fr": {
		"Écouter", "Mettre en pause", "Connexion…", "Reconnexion…", "Avec quelques secondes de retard", "robot",
		"Robots qui reçoivent chaque voix séparément\u00a0:", "L’hôte voit quels utilisateurs connectés écoutent, et combien de temps",
		"Sous-titres automatiques", "Pas encore de sous-titres", "Impossible de charger les sous-titres", "Sous-titres", "Langue des sous-titres",
		"Volume", "Conditions", "Confidentialité", "Contact", "Langue audio", "Audio original", "Aucun interprète à l’antenne",
		"Question et sondage en cours", "Ce navigateur ne peut pas lire l’audio.",
		"Revenir au direct",
		"Ce salon n’est pas disponible. Il est peut-être privé, ou son lien est incorrect.",
		"Ce service n’autorise pas l’intégration. Son opérateur peut l’autoriser avec le réglage http.embed.",
		"Le salon est verrouillé et n’accepte plus de nouveaux auditeurs.",
		"Vous ne pouvez pas écouter ici. Ouvrez le salon pour savoir pourquoi.",
		"Prochain\u00a0: {}",
		"Aucune place n’est libre. Vous êtes numéro {} dans la file.",
		"Impossible de charger la rediffusion. Nouvel essai…",
		"Connexion impossible pour le moment. Réessayez.",
		"Rien de prévu pour le moment",
		"Traduction automatique", "Afficher l’original", "Les sous-titres automatiques sont indisponibles.", "La traduction est indisponible.",
		"Sans sous-titres : {}",
	},
	"id": {
		"Dengarkan", "Jeda", "Menghubungkan…", "Menghubungkan ulang…", "Tertinggal beberapa detik", "bot",
		"Bot yang menerima setiap suara secara terpisah:", "Host melihat siapa yang masuk akun dan berapa lama mendengarkan", "Takarir otomatis",
		"Belum ada takarir", "Takarir tidak dapat dimuat", "Takarir", "Bahasa takarir", "Volume", "Ketentuan", "Privasi", "Kontak", "Bahasa audio",
		"Audio asli", "Tidak ada juru bahasa aktif", "Pertanyaan dan jajak pendapat saat ini", "Browser ini tidak dapat memutar audio.",
		"Kembali ke siaran langsung",
		"Ruang ini tidak tersedia. Mungkin ruangnya privat, atau tautannya salah.",
		"Layanan ini tidak mengizinkan penyematan. Operatornya dapat mengizinkannya dengan setelan http.embed.",
		"Ruang terkunci, jadi pendengar baru tidak dapat bergabung.",
		"Anda tidak dapat mendengarkan di sini. Buka ruang untuk mengetahui alasannya.",
		"Berikutnya: {}",
		"Tidak ada tempat kosong. Anda di urutan {} dalam antrean.",
		"Rekaman tidak dapat dimuat. Mencoba lagi…",
		"Tidak dapat terhubung saat ini. Coba lagi.",
		"Belum ada jadwal",
		"Terjemahan mesin", "Tampilkan teks asli", "Takarir otomatis sedang tidak berfungsi.", "Terjemahan sedang tidak berfungsi.",
		"Tanpa takarir: {}",
	},
	"ar": {
		"استمع", "إيقاف مؤقت", "جارٍ الاتصال…", "إعادة الاتصال…", "متأخر بضع ثوانٍ", "روبوت", "روبوتات تتلقى كل صوت على حدة:",
		"يرى المضيف من استمع من المسجّلين ومدة استماعه", "شرح نصي تلقائي", "لا يوجد شرح نصي بعد", "تعذّر تحميل الشرح النصي", "الشرح النصي",
		"لغة الشرح النصي", "مستوى الصوت", "الشروط", "الخصوصية", "اتصل بنا", "لغة الصوت", "الصوت الأصلي", "لا مترجم على الهواء",
		"السؤال والاستطلاع الحاليان", "لا يستطيع هذا المتصفح تشغيل الصوت.",
		"عد إلى البث المباشر",
		"هذه الغرفة غير متاحة. قد تكون خاصة، أو قد يكون رابطها غير صحيح.",
		"لا تسمح هذه الخدمة بالتضمين. يمكن لمشغّلها السماح به عبر الإعداد http.embed.",
		"الغرفة مقفلة، لذا لا يمكن لمستمعين جدد الانضمام.",
		"لا يمكنك الاستماع هنا. افتح الغرفة لمعرفة السبب.",
		"الموعد التالي: {}",
		"لا يوجد مكان شاغر. رقمك في قائمة الانتظار {}.",
		"تعذّر تحميل التسجيل. جارٍ إعادة المحاولة…",
		"تعذّر الاتصال الآن. حاول مرة أخرى.",
		"لا شيء مجدول بعد",
		"ترجمة آلية", "عرض النص الأصلي", "الشرح النصي التلقائي لا يعمل الآن.", "الترجمة لا تعمل الآن.",
		"بلا شرح نصي: {}",
	},
	"hi": {
		"सुनें", "रोकें", "जुड़ रहा है…", "फिर जुड़ रहा है…", "कुछ सेकंड पीछे", "बॉट", "हर आवाज़ अलग-अलग पाने वाले बॉट:",
		"होस्ट देख सकता है कि साइन इन किए किन लोगों ने कितनी देर सुना", "स्वचालित कैप्शन", "अभी कोई कैप्शन नहीं है", "कैप्शन लोड नहीं हो सके",
		"कैप्शन", "कैप्शन की भाषा", "आवाज़ का स्तर", "शर्तें", "निजता", "संपर्क", "ऑडियो की भाषा", "मूल ऑडियो", "कोई दुभाषिया ऑन एयर नहीं है",
		"मौजूदा सवाल और पोल", "यह ब्राउज़र ऑडियो नहीं चला सकता।",
		"लाइव पर लौटें",
		"यह रूम उपलब्ध नहीं है। हो सकता है यह निजी हो, या इसका लिंक गलत हो।",
		"यह सेवा एम्बेड करने की अनुमति नहीं देती। इसका संचालक http.embed सेटिंग से अनुमति दे सकता है।",
		"रूम लॉक है, इसलिए नए श्रोता शामिल नहीं हो सकते।",
		"आप यहाँ नहीं सुन सकते। कारण जानने के लिए रूम खोलें।",
		"अगला: {}",
		"कोई जगह खाली नहीं है। कतार में आपका नंबर {} है।",
		"रिकॉर्डिंग लोड नहीं हो सकी। फिर कोशिश हो रही है…",
		"अभी कनेक्ट नहीं हो पा रहा। फिर कोशिश करें।",
		"अभी कुछ शेड्यूल नहीं है",
		"मशीनी अनुवाद", "मूल पाठ दिखाएँ", "स्वचालित कैप्शन अभी काम नहीं कर रहे।", "अनुवाद अभी काम नहीं कर रहा।",
		"बिना कैप्शन: {}",
	},
	"de": {
		"Zuhören", "Pause", "Verbinden…", "Neu verbinden…", "Um einige Sekunden verzögert", "Bot", "Bots, die jede Stimme einzeln empfangen:",
		"Der Host sieht, welche angemeldeten Nutzer wie lange zuhören", "Automatische Untertitel", "Noch keine Untertitel",
		"Die Untertitel konnten nicht geladen werden", "Untertitel", "Sprache der Untertitel", "Lautstärke", "Bedingungen", "Datenschutz", "Kontakt",
		"Audiosprache", "Originalton", "Niemand dolmetscht gerade", "Aktuelle Frage und Umfrage", "Dieser Browser kann den Ton nicht abspielen.",
		"Zu live springen", "Dieser Raum ist nicht verfügbar. Vielleicht ist er privat, oder sein Link ist falsch.",
		"Dieser Dienst erlaubt kein Einbetten. Sein Betreiber kann es mit der Einstellung http.embed erlauben.",
		"Der Zugang ist geschlossen, daher können keine neuen Zuhörer beitreten.",
		"Du kannst hier nicht zuhören. Öffne den Raum, um den Grund zu erfahren.", "Nächster Termin: {}",
		"Kein Platz ist frei. Du bist Nummer {} in der Warteschlange.", "Die Aufzeichnung konnte nicht geladen werden. Neuer Versuch läuft…",
		"Gerade ist keine Verbindung möglich. Versuche es erneut.", "Noch nichts geplant", "Maschinelle Übersetzung", "Original anzeigen",
		"Automatische Untertitel funktionieren gerade nicht.", "Die Übersetzung funktioniert gerade nicht.", "Ohne Untertitel: {}",
	},
	"tr": {
		"Dinle", "Duraklat", "Bağlanıyor…", "Yeniden bağlanıyor…", "Birkaç saniye geriden", "bot", "Her sesi ayrı ayrı alan botlar:",
		"Sunucu, giriş yapmış kullanıcılardan kimin ne kadar dinlediğini görür", "Otomatik altyazılar", "Henüz altyazı yok",
		"Altyazılar yüklenemedi", "Altyazılar", "Altyazı dili", "Ses düzeyi", "Koşullar", "Gizlilik", "İletişim", "Ses dili", "Özgün ses",
		"Yayında çevirmen yok", "Şu anki soru ve anket", "Bu tarayıcı sesi çalamıyor.", "Canlıya geç",
		"Bu oda kullanılamıyor. Oda özel ya da bağlantısı yanlış olabilir.",
		"Bu hizmet yerleştirmeye izin vermiyor. İşletmecisi http.embed ayarıyla izin verebilir.",
		"Oda kilitli olduğundan yeni dinleyiciler katılamaz.", "Burada dinleyemezsiniz. Nedenini öğrenmek için odayı açın.", "Sonraki: {}",
		"Boş yer yok. {}. sıradasınız.", "Yayın tekrarı yüklenemedi. Yeniden deneniyor…", "Şu anda bağlanılamıyor. Tekrar deneyin.",
		"Henüz planlanan bir şey yok", "Makine çevirisi", "Özgün metni göster", "Otomatik altyazılar şu anda çalışmıyor.",
		"Çeviri şu anda çalışmıyor.", "Altyazısı olmayanlar: {}",
	},
	"ru": {
		"Слушать", "Пауза", "Подключение…", "Переподключение…", "С задержкой в несколько секунд", "бот", "Боты, получающие каждый голос отдельно:",
		"Ведущий видит, кто из вошедших в аккаунт слушает и как долго", "Автоматические субтитры", "Субтитров пока нет",
		"Не удалось загрузить субтитры", "Субтитры", "Язык субтитров", "Громкость", "Условия", "Приватность", "Контакты", "Язык звука",
		"Оригинальный звук", "Переводчика нет в эфире", "Текущий вопрос и опрос", "Этот браузер не может воспроизвести звук.", "К эфиру",
		"Эта комната недоступна. Возможно, она приватная или ссылка неверна.",
		"Этот сервис не разрешает встраивание. Его оператор может разрешить это настройкой http.embed.",
		"Вход в комнату закрыт, поэтому новые слушатели не могут войти.", "Здесь слушать нельзя. Откройте комнату, чтобы узнать причину.",
		"Следующий эфир: {}", "Свободных мест нет. Ваш номер в очереди: {}.", "Не удалось загрузить запись. Пробуем снова…",
		"Сейчас не удаётся подключиться. Повторите попытку.", "Пока ничего не запланировано", "Машинный перевод", "Показать оригинал",
		"Автоматические субтитры сейчас не работают.", "Перевод сейчас не работает.", "Без субтитров: {}",
	},
	"ja": {
		"聴く", "一時停止", "接続中…", "再接続中…", "数秒遅れ", "ボット", "それぞれの声を個別に受信するボット：",
		"ログイン中のユーザーの誰がどれだけ聴いたかがホストに表示されます", "自動字幕", "字幕はまだありません", "字幕を読み込めませんでした", "字幕",
		"字幕の言語", "音量", "利用規約", "プライバシー", "お問い合わせ", "音声の言語", "オリジナル音声", "通訳者は現在いません",
		"現在の質問とアンケート", "このブラウザでは音声を再生できません。", "ライブに戻る",
		"このルームは利用できません。非公開か、リンクが正しくない可能性があります。",
		"このサービスは埋め込みを許可していません。運営者は http.embed の設定で許可できます。",
		"ルームがロックされているため、新しいリスナーは参加できません。", "ここでは聴けません。理由はルームを開いて確認してください。", "次回：{}",
		"空きがありません。順番は{}番目です。", "アーカイブを読み込めませんでした。再試行中…", "現在接続できません。もう一度お試しください。",
		"予定はまだありません", "機械翻訳", "原文を表示", "現在、自動字幕が動作していません。", "現在、翻訳が動作していません。", "字幕なし：{}",
	},
	"zh-Hans": {
		"收听", "暂停", "正在连接…", "正在重新连接…", "延迟几秒", "机器人", "分别接收每个人声音的机器人：",
		"主持人能看到哪些已登录用户在收听，以及收听时长", "自动字幕", "还没有字幕", "无法加载字幕", "字幕", "字幕语言", "音量", "条款", "隐私",
		"联系方式", "音频语言", "原声", "目前没有译员在传译", "当前的问题和投票", "此浏览器无法播放音频。", "回到直播",
		"此房间不可用。它可能是私密房间，或者链接有误。", "本服务不允许嵌入。运营者可以通过 http.embed 设置来允许。", "房间已锁定，新听众无法加入。",
		"你无法在这里收听。请打开房间了解原因。", "下一场：{}", "没有空位。你排在第 {} 位。", "无法加载回放。正在重试…", "目前无法连接，请重试。",
		"暂无安排", "机器翻译", "显示原文", "自动字幕目前无法使用。", "翻译目前无法使用。", "没有字幕：{}",
	},
	"zh-Hant": {
		"收聽", "暫停", "正在連線…", "正在重新連線…", "延遲幾秒", "機器人", "分別接收每個人聲音的機器人：",
		"主持人能看到哪些已登入使用者在收聽，以及收聽時長", "自動字幕", "還沒有字幕", "無法載入字幕", "字幕", "字幕語言", "音量", "條款", "隱私",
		"聯絡我們", "音訊語言", "原聲", "目前沒有口譯員", "目前的問題和投票", "此瀏覽器無法播放音訊。", "回到直播",
		"此房間無法使用。它可能是私密房間，或者連結有誤。", "本服務不允許嵌入。營運者可以透過 http.embed 設定來允許。",
		"房間已鎖定，新聽眾無法加入。", "你無法在這裡收聽。請開啟房間了解原因。", "下一場：{}", "沒有空位。你排在第 {} 位。",
		"無法載入重播。正在重試…", "目前無法連線，請重試。", "暫無安排", "機器翻譯", "顯示原文", "自動字幕目前無法使用。", "翻譯目前無法使用。",
		"沒有字幕：{}",
	},
}

// languages lists the keys of translations.
var languages = slices.Sorted(maps.Keys(translations))

// wordsOf returns the labels for a room's language.
func wordsOf(language string) words {
	if tag, ok := caption.MatchLanguage(language, languages); ok {
		return translations[tag]
	}
	return english
}

// acceptedLanguage returns the first language of an Accept-Language header that has labels. Browsers list the preferred one first.
func acceptedLanguage(header string) string {
	for item := range strings.SplitSeq(header, ",") {
		wanted, _, _ := strings.Cut(item, ";")
		if tag, ok := caption.MatchLanguage(wanted, languages); ok {
			return tag
		}
	}
	return "en"
}
