import{a,b,c}from"./chunk-RKLRPDEC.js";import"./chunk-KCHCPCUI.js";import"./chunk-AVRB36PD.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
