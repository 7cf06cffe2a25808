import{a,b,c}from"./chunk-VYXM6EFQ.js";import"./chunk-KCHCPCUI.js";import"./chunk-Z7LO4WRR.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
