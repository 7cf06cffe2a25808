import{a,b,c}from"./chunk-NO3ADKKF.js";import"./chunk-KCHCPCUI.js";import"./chunk-2C3JAG64.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
