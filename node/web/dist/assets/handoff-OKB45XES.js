import{a,b,c}from"./chunk-YSRY6J6V.js";import"./chunk-KCHCPCUI.js";import"./chunk-E2MHL74Z.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
