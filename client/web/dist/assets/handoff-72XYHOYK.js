import{a,b,c}from"./chunk-X6L7M3YG.js";import"./chunk-X5PR2HQX.js";import"./chunk-IPLLTKL5.js";export{b as Handoff,c as IncomingHandoff,a as isHandingOff};
