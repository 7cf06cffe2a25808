import{a,b,c}from"./chunk-FOXHKPUI.js";import"./chunk-KCHCPCUI.js";import"./chunk-GEALIBKQ.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
