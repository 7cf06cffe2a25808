import{a,b,c}from"./chunk-DFWMNUAI.js";import"./chunk-KCHCPCUI.js";import"./chunk-GPZTZPMM.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
