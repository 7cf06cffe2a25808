import{a,b,c}from"./chunk-ZSR3A2C7.js";import"./chunk-KCHCPCUI.js";import"./chunk-YQNVKAGG.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
