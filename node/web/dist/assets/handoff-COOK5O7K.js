import{a,b,c}from"./chunk-CXPC3HF6.js";import"./chunk-KCHCPCUI.js";import"./chunk-DJ7IKV6X.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
