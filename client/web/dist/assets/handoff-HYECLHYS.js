import{a,b,c}from"./chunk-QF5NAOEF.js";import"./chunk-X5PR2HQX.js";import"./chunk-PIMNBIZK.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
