import{a,b,c}from"./chunk-USMHBNWQ.js";import"./chunk-KCHCPCUI.js";import"./chunk-MKISYEJR.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
