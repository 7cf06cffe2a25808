import{a,b,c}from"./chunk-44INJICH.js";import"./chunk-X5PR2HQX.js";import"./chunk-RFFSZG7S.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
