import{a,b,c}from"./chunk-MOVJGWEZ.js";import"./chunk-KCHCPCUI.js";import"./chunk-YPUW37VP.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
