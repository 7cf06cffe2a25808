import{a,b,c}from"./chunk-ZLTVITF5.js";import"./chunk-KCHCPCUI.js";import"./chunk-YI6TCKRN.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
