import{a,b,c}from"./chunk-7QIWVE3V.js";import"./chunk-KCHCPCUI.js";import"./chunk-R3TUWWBN.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
