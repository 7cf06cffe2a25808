import{a,b,c}from"./chunk-YCC2LM2B.js";import"./chunk-KCHCPCUI.js";import"./chunk-HBKMJS6O.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
