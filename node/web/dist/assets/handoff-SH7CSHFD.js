import{a,b,c}from"./chunk-RKIQC6HH.js";import"./chunk-KCHCPCUI.js";import"./chunk-SQDEAAU6.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
