import{a,b,c}from"./chunk-DOPL6WLI.js";import"./chunk-KCHCPCUI.js";import"./chunk-EFLX6REC.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
