import{a,b,c}from"./chunk-2Y7D7WHF.js";import"./chunk-KCHCPCUI.js";import"./chunk-2HEQOGC3.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
