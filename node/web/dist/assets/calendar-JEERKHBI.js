function E(r,n){let t=Date.parse(r.startsAt);return["BEGIN:VCALENDAR","VERSION:2.0","PRODID:-//Rotunda//Rooms//EN","METHOD:PUBLISH","BEGIN:VEVENT",`UID:${r.id}@rotunda`,`SEQUENCE:${Math.max(0,Math.floor(r.seq))}`,`DTSTAMP:${s(n)}`,`DTSTART:${s(t)}`,`DTEND:${s(t+36e5)}`,`SUMMARY:${o(r.title)}`,`DESCRIPTION:${o([r.description,r.url].filter(Boolean).join(`

`))}`,`URL:${r.url}`,"BEGIN:VALARM","ACTION:DISPLAY",`DESCRIPTION:${o(r.title)}`,"TRIGGER:-PT10M","END:VALARM","END:VEVENT","END:VCALENDAR"].map(c).join(`\r
`)+`\r
`}function s(r){return new Date(r).toISOString().replaceAll(/[-:]|\.\d+/g,"")}function o(r){return r.replaceAll(/[\\;,]/g,n=>`\\${n}`).replaceAll(/\r\n|\n|\r/g,"\\n").replaceAll(new RegExp("\\p{Cc}","gu"),"")}function c(r){let n=new TextEncoder,t="",e=0;for(let i of r){let l=n.encode(i).length;e+l>75&&(t+=`\r
 `,e=1),t+=i,e+=l}return t}export{E as calendarOf};
