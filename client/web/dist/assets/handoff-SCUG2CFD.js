import{a,b,c}from"./chunk-HMIHLEF4.js";import"./chunk-KCHCPCUI.js";import"./chunk-QMKFOSGE.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
