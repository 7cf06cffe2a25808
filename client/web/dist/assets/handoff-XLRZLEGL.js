import{a,b,c}from"./chunk-Q5PLCM4N.js";import"./chunk-FQR24K5L.js";import"./chunk-MAAPPDHM.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
