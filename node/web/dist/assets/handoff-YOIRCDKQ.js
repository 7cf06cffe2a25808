import{a,b,c}from"./chunk-5CSIB63L.js";import"./chunk-KCHCPCUI.js";import"./chunk-LKEKGI62.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
