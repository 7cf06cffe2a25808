import{a,b,c}from"./chunk-SQP3FUFD.js";import"./chunk-KCHCPCUI.js";import"./chunk-M3DU35MS.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
