import{a,b,c}from"./chunk-SAA6WENQ.js";import"./chunk-KCHCPCUI.js";import"./chunk-SEXN4XWN.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
