import{a,b,c}from"./chunk-OKWJ54JQ.js";import"./chunk-KCHCPCUI.js";import"./chunk-QSZSMYP4.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
