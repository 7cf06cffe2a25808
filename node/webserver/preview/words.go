package preview

import (
	"maps"
	"slices"

	"rotunda/control/caption"
)

// words are the labels of a preview in one language. {} stands for a number or a name, and no label needs plural forms.
type words struct {
	live, begins, ended, hosted, listening, onStage, locked, open, cancelled, listen, minutes, seconds, passage string
}

// english is the fallback for languages without a translation.
var english = words{
	"Live now", "Starts {}", "This room has ended", "Hosted by {}", "Listening: {}", "On stage: {}", "Locked", "Open room", "Cancelled",
	"Listen", "{} min", "{} s", "Passage",
}

// translations holds the labels in the web client's other languages.
var translations = map[string]words{
	"es": {
		"En directo", "Empieza {}", "Esta sala ha terminado", "Anfitrión: {}", "Escuchan: {}", "En el escenario: {}", "Cerrada", "Ir a la sala",
		"Cancelada", "Escuchar", "{} min", "{} s", "Fragmento",
	},
	"pt": {
		"Ao vivo", "Começa {}", "Esta sala terminou", "Anfitrião: {}", "Ouvindo: {}", "No palco: {}", "Trancada", "Ir para a sala", "Cancelada",
		"Ouvir", "{} min", "{} s", "Trecho",
	},
	"fr": {
		"En direct", "Commence {}", "Ce salon est terminé", "Hôte : {}", "À l’écoute : {}", "Sur scène : {}", "Verrouillé", "Aller au salon",
		"Annulé", "Écouter", "{} min", "{} s", "Extrait",
	},
	"id": {
		"Sedang langsung", "Mulai {}", "Ruang ini telah berakhir", "Host: {}", "Mendengarkan: {}", "Di panggung: {}", "Terkunci", "Buka ruang",
		"Dibatalkan", "Dengarkan", "{} mnt", "{} dtk", "Cuplikan",
	},
	"ar": {
		"مباشر الآن", "تبدأ {}", "انتهت هذه الغرفة", "المضيف: {}", "المستمعون: {}", "على المنصة: {}", "مقفلة", "انتقل إلى الغرفة", "أُلغيت", "استمع",
		"{} د", "{} ث", "مقطع",
	},
	"hi": {
		"अभी लाइव", "शुरुआत: {}", "यह रूम समाप्त हुआ", "होस्ट: {}", "सुन रहे हैं: {}", "मंच पर: {}", "लॉक है", "रूम में जाएँ", "रद्द", "सुनें",
		"{} मिनट", "{} सेकंड", "अंश",
	},
	"de": {
		"Jetzt live", "Beginn: {}", "Dieser Raum ist beendet", "Host: {}", "Zuhörer: {}", "Auf der Bühne: {}", "Geschlossen", "Raum öffnen",
		"Abgesagt", "Anhören", "{} Min.", "{} Sek.", "Abschnitt",
	},
	"tr": {
		"Şu an canlı", "Başlangıç: {}", "Bu oda sona erdi", "Sunan: {}", "Dinleyen: {}", "Sahnede: {}", "Kilitli", "Odayı aç", "İptal edildi",
		"Dinle", "{} dk", "{} sn", "Kesit",
	},
	"ru": {
		"Сейчас в эфире", "Начало: {}", "Эфир завершён", "Ведёт {}", "Слушают: {}", "На сцене: {}", "Вход закрыт", "Открыть комнату", "Отменена",
		"Слушать", "{} мин", "{} с", "Фрагмент",
	},
	"ja": {
		"ライブ中", "開始：{}", "このルームは終了しました", "ホスト：{}", "リスナー：{}人", "ステージ：{}人", "ロック中", "ルームを開く", "中止",
		"聴く", "{}分", "{}秒", "区間",
	},
	"zh-Hans": {
		"正在直播", "开始时间：{}", "此房间已结束", "主持人：{}", "听众：{} 人", "台上：{} 人", "已锁定", "打开房间", "已取消", "收听", "{} 分钟",
		"{} 秒", "片段",
	},
	"zh-Hant": {
		"正在直播", "開始時間：{}", "此房間已結束", "主持人：{}", "聽眾：{} 人", "台上：{} 人", "已鎖定", "開啟房間", "已取消", "收聽", "{} 分鐘",
		"{} 秒", "片段",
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
