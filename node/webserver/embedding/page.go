package embedding

import "html/template"

// style is the subset of the web client's styles that the player needs (client/web/src/style/tokens.css). Its scrolling boxes show
// whole lines, and the question and poll have an arrow, which is covered once the user has scrolled to their end.
const style = `:root { color-scheme: light dark; font: 100%/1.4 system-ui, sans-serif; --mark: 20px }
:root { --accent: #a43f24; --on-accent: #fff8ee; --line: #e4d8c6; --paper: #fffaf2; --ink: #2a1f18; --soft: #6b5a4c }
@media (prefers-color-scheme: dark) { :root { --accent: #ee8a5f; --on-accent: #2a0f05; --line: #40322a; --paper: #171210; --ink: #f6ebdd; --soft: #bca997 } }
body { box-sizing: border-box; min-block-size: 100vh; margin: 0; padding: 14px 18px; display: grid; grid-template-columns: minmax(0, 1fr); gap: 8px; align-content: center }
[hidden], h1:empty, #replay:empty { display: none !important }
body { border: 1px solid var(--line); border-radius: 18px; background: var(--paper); color: var(--ink) }
h1 { margin: 0; font: 600 1.15rem/1.25 Georgia, serif; overflow-wrap: anywhere; display: -webkit-box; -webkit-box-orient: vertical; -webkit-line-clamp: 2; overflow: hidden }
p { margin: 0; overflow-wrap: anywhere; font-size: .875rem; color: var(--soft) }
a { color: var(--accent) }
audio { inline-size: 100%; block-size: 40px }
div { display: flex; gap: 16px; align-items: center }
button { min-inline-size: 8rem; min-block-size: 44px; padding: 0 20px; border: 0; border-radius: 22px; font: inherit; font-weight: 600; cursor: pointer; background: var(--accent); color: var(--on-accent) }
input { min-inline-size: 0; inline-size: 100%; max-inline-size: 160px; accent-color: var(--accent) }
@media (max-width: 400px) { body { padding: 8px 12px; gap: 4px } h1 { font-size: 1rem } p { font-size: .8125rem } div { gap: 8px } }
#controls { position: sticky; inset-block-end: 0; background: var(--paper) }
input:has(+ #cc:not([hidden])) { min-inline-size: 48px }
#cc { flex: none; min-inline-size: 44px; padding: 0; border: 2px solid var(--accent); border-radius: 12px }
#cc[aria-pressed=false] { background: none; color: var(--accent) }
select { min-inline-size: 0; max-inline-size: 10rem; min-block-size: 44px; padding-inline: 6px; border-radius: 12px; text-overflow: ellipsis; font: inherit; font-size: .875rem }
#language { min-block-size: 24px; border-radius: 8px }
#captions, #spotlight { line-height: var(--row); overflow-y: auto; overflow-wrap: anywhere; scrollbar-width: thin }
#captions { --row: 1.375rem; --space: max(2.75rem, 100vh - 122px); block-size: var(--space) }
#captions p { font-size: 1rem }
#captions .final { color: inherit }
#captions bdi { font-weight: 600 }
.captioned { gap: 4px; padding-block: 8px }
.captioned h1 { position: absolute; clip-path: inset(50%) }
.captioned div { gap: 8px }
.captioned input { flex: 1 }
.captioned button:first-child { flex: none; min-inline-size: 5rem; padding-inline: 12px }
.captioned [role=status] { font-size: .75rem }
#spotlight { --row: 1rem; --space: max(2rem, 100vh - 134px); max-block-size: var(--space); padding-inline-end: 1rem }
#spotlight { background: linear-gradient(var(--paper) 0 0) 100% 100% / 1rem 1rem no-repeat local, var(--arrow) 100% 100% / 1rem .5rem no-repeat }
#spotlight { --arrow: conic-gradient(from -45deg at 50% 100%, var(--accent) 90deg, transparent 0) }
#spotlight p { font-size: .8125rem; font-weight: 600; color: inherit }
#spotlight bdi + bdi { margin-inline-start: .5em; font-weight: 400 }
#spotlight ul { display: flex; flex-wrap: wrap; gap: 0 16px; margin: 0; padding: 0; list-style: none; font-size: .8125rem }
#spotlight li bdi + bdi { font-weight: 600; color: var(--accent) }
.spotlit { gap: 2px; padding-block: 6px }
.spotlit h1 { font-size: 1rem; -webkit-line-clamp: 1 }
.spotlit [role=status] { font-size: .75rem }
.spotlit.captioned :is(#spotlight, #captions) { --space: max(1.375rem, 50vh - 63px) }
@supports (top: round(1px, 1px)) {
  #captions { block-size: round(down, var(--space), var(--row)) }
  #spotlight { max-block-size: round(down, var(--space), var(--row)) }
}
strong { color: var(--ink) }
footer { display: flex; flex-wrap: wrap; align-items: center; gap: 2px 12px; font-size: .75rem; color: var(--soft) }
footer p { margin-inline-end: auto }
#original { display: flex; align-items: center; gap: 4px; min-block-size: 24px }
#original input { flex: none; inline-size: auto; margin: 0 }
footer > a { color: inherit; line-height: 24px }
.brand { display: flex; align-items: center; gap: 6px; font-weight: 600; overflow-wrap: anywhere }
.mark { block-size: var(--mark) }
:focus-visible { outline: 3px solid var(--accent); outline-offset: 2px }`

// page is the player's HTML. Its script (client/web/src/embed.ts) shows the controls that the room's state allows. Without JavaScript,
// the browser's audio element plays the room instead.
var page = template.Must(template.New("player").Parse(`<!doctype html>
<html lang="{{or .Language "en"}}">
  <head>
    <meta charset="utf-8" />
    <meta name="viewport" content="width=device-width" />
    <title>{{or .Card.Title .Card.Status}}</title>
    <style>{{.Style}}</style>
    {{if and .Script .CDN}}<script data-cdn="{{.CDN}}">{{.CDNScript}}</script>
    <script defer crossorigin src="{{.CDN}}/cdn/embed.js?v={{.Version}}"></script>
    {{- else if .Script}}<script defer crossorigin src="/embed.js"></script>{{end}}
  </head>
  <body data-card="{{.CardJSON}}" data-words="{{.WordsJSON}}"{{with .CDN}} data-cdn="{{.}}"{{end}}>
    <h1 dir="auto">{{.Card.Title}}</h1>
    <p dir="auto" role="status">{{.Card.Status}}</p>
    <section id="spotlight" aria-label="{{.Words.Spotlight}}" tabindex="0" hidden></section>
    <div id="controls" hidden><button type="button">{{.Words.Listen}}</button><input type="range" min="0" max="1" step="0.05" value="1" aria-label="{{.Words.Volume}}" /><button type="button" id="cc" aria-label="{{.Words.Captions}}" title="{{.Words.Captions}}" aria-pressed="false" hidden>CC</button><select aria-label="{{.Words.Language}}" hidden></select></div>
    <section id="captions" role="log" aria-live="off" aria-label="{{.Words.Captions}}" tabindex="0" hidden></section>
    <div id="replay"></div>
    {{if and .Live .Card.Locked}}<noscript><p>{{.Words.Locked}}</p></noscript>
    {{else if .Live}}<noscript><audio controls preload="none">
      <source src="/v1/rooms/{{.Room}}/listen.opus{{.Access}}" type="audio/ogg; codecs=opus" />
      {{if .HLS}}<source src="/v1/rooms/{{.Room}}/listen.m3u8" type="application/vnd.apple.mpegurl" />{{end}}
    </audio></noscript>
    {{else if .Card.Playable}}<noscript><audio controls preload="metadata">
      <source src="/v1/rooms/{{.Room}}/recording.opus{{.Access}}" type="audio/ogg; codecs=opus" />
      <source src="/v1/rooms/{{.Room}}/recording.m4a{{.Access}}" type="audio/mp4; codecs=opus" />
      <source src="/v1/rooms/{{.Room}}/recording/files/replay.mp3{{.Access}}" type="audio/mpeg" />
    </audio></noscript>
    {{end}}<footer>
      <button type="button" id="go-live" hidden>{{.Words.GoLive}}</button>
      <p><a id="open" href="{{.Card.Link}}" target="_blank" rel="noopener"{{if not .Card.Link}} hidden{{end}}>{{.Open}}</a></p>
      <select id="language" aria-label="{{.Words.AudioLanguage}}" title="{{.Words.AudioLanguage}}" hidden><option value="">{{.Words.Original}}</option></select>
      <span id="automatic" hidden></span>
      <label id="original" hidden><input type="checkbox" />{{.Words.ShowOriginal}}</label>
      {{with .Brand.Terms}}<a href="{{.}}" target="_blank" rel="noopener">{{$.Words.Terms}}</a>{{end}}
      {{with .Brand.Privacy}}<a href="{{.}}" target="_blank" rel="noopener">{{$.Words.Privacy}}</a>{{end}}
      {{with .Brand.Contact}}<a href="{{.}}" target="_blank" rel="noopener">{{$.Words.Contact}}</a>{{end}}
      {{if or .Brand.Name .Brand.Logo}}<span class="brand">{{if .Brand.Logo}}<span class="mark"></span>{{end}}<bdi>{{.Brand.Name}}</bdi></span>{{end}}
    </footer>
  </body>
</html>
`))
