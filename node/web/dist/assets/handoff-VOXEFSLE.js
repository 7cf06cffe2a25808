import{a,b,c}from"./chunk-IHW62L7J.js";import"./chunk-KCHCPCUI.js";import"./chunk-YBDBZCE7.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
