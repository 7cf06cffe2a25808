import{a,b,c}from"./chunk-T4BOGKVD.js";import"./chunk-KCHCPCUI.js";import"./chunk-LPXGYID4.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
