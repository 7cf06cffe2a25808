import{a,b,c}from"./chunk-UK3AYCGR.js";import"./chunk-KCHCPCUI.js";import"./chunk-3J4M5RXP.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
